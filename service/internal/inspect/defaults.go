package inspect

import (
	"context"
	"slices"
	"sync"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// A brokerDefault is the highest default of any broker for min.insync.replicas. It is zero if no broker has shown it.
type brokerDefault struct {
	highest int32
	notSeen Cause
}

// internalDefault returns the default if an internal topic inherits it, so that it need not wait for the topics of users.
func (i *Inspector) internalDefault(ctx context.Context, f *Facts) brokerDefault {
	n := slices.IndexFunc(f.Topics, func(t Topic) bool { return t.inherited })
	if n < 0 {
		return brokerDefault{}
	}
	return i.readDefault(ctx, f, f.Topics[n].Name)
}

// readDefault needs a topic that inherits the default. It requests that topic only from the brokers that have not shown
// their own settings, because with ZooKeeper only one broker at a time may get such a request.
func (i *Inspector) readDefault(ctx context.Context, f *Facts, topic string) brokerDefault {
	f.ownDefaults.done.Wait()
	var highest int32
	var others []int32
	for _, node := range f.Brokers {
		if n := slices.Index(f.roll.responded, node); n >= 0 && f.ownDefaults.values[n] > 0 {
			highest = max(highest, f.ownDefaults.values[n])
		} else {
			others = append(others, node)
		}
	}
	ofOthers, notSeen := i.highestDefault(ctx, topic, others)
	return brokerDefault{highest: max(highest, ofOthers), notSeen: notSeen}
}

// ownDefaults has min.insync.replicas from the settings of each broker that has responded to a roll call.
type ownDefaults struct {
	values []int32 // after done
	done   sync.WaitGroup
}

// beginOwnDefaults asks only brokers that have shown their id in their settings. Other vendors may close the connection.
func (i *Inspector) beginOwnDefaults(ctx context.Context, roll *rollCall) *ownDefaults {
	d := &ownDefaults{values: make([]int32, len(roll.responded))}
	if i.cluster.IDsDenied() || len(roll.responded) < 2 { // a single broker counts as identified
		return d
	}
	for n, node := range roll.responded {
		if i.cluster.Identified(node) {
			d.done.Go(func() { d.values[n] = i.ownDefault(ctx, node) })
		}
	}
	return d
}

// ownDefault returns 0 if the broker does not tell.
func (i *Inspector) ownDefault(ctx context.Context, node int32) int32 {
	ctx, cancel := halfOf(ctx)
	defer cancel()
	lease, err := i.cluster.AcquireFor(ctx, pool.Want{Node: &node})
	if err != nil {
		return 0
	}
	defer lease.Release()
	broker := kafkawire.ConfigResource{Type: kafkawire.ConfigResourceBroker, Name: decimal(node), Settings: []string{minInSyncSetting}}
	var resp kafkawire.DescribeConfigsResponse
	err = lease.Do(ctx, &kafkawire.DescribeConfigsRequest{Resources: []kafkawire.ConfigResource{broker}}, &resp)
	if err != nil || len(resp.Resources) != 1 {
		return 0
	}
	return readSettings(&resp.Resources[0]).MinInSync
}

// highestDefault returns the highest min.insync.replicas that any of the brokers gives a topic without
// a value of its own. The leader's value counts, and brokers disagree while a rolling restart changes
// it. A broker that does not respond at all is left to the survey. If another one times out, notSeen says so.
func (i *Inspector) highestDefault(ctx context.Context, topic string, brokers []int32) (highest int32, notSeen Cause) {
	ctx, cancel := halfOf(ctx)
	defer cancel()
	var mu sync.Mutex
	var wait sync.WaitGroup
	for _, node := range brokers {
		wait.Go(func() {
			lease, err := i.cluster.AcquireFor(ctx, pool.Want{Node: &node})
			if err != nil {
				return
			}
			defer lease.Release()
			if _, err := readMetadata(ctx, lease, new(kafkawire.MetadataRequest)); err != nil {
				return
			}
			settings, err := describeSettings(ctx, lease, []string{topic})
			mu.Lock()
			defer mu.Unlock()
			highest = max(highest, settings[topic].MinInSync)
			if timedOut(err) && !notSeen.ZooKeeper {
				notSeen = failed(err)
			}
		})
	}
	wait.Wait()
	return highest, notSeen
}
