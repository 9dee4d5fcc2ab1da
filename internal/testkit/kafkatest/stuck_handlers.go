package kafkatest

import (
	"errors"
	"fmt"
	"strings"
)

// debugAddr returns the address of the broker's debug agent, which only this host can reach.
func (b *Broker) debugAddr() string { return fmt.Sprintf("127.0.0.1:%d", b.debugPort) }

// debugArgs returns the JVM arguments that start the debug agent, or nil if the broker is not debuggable.
func (b *Broker) debugArgs() []string {
	if b.debugPort == 0 {
		return nil
	}
	return []string{"-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,quiet=y,address=" + b.debugAddr()}
}

// SuspendHandlers suspends the broker's request handler threads, as a deadlock or a stuck disk would. The broker still
// accepts connections, replicates and sends heartbeats, and a controller in the same process keeps working. The cluster
// needs [Options.Debuggable]. Always call the returned function, which resumes the threads and closes the debugger
// connection, even if the broker has exited.
func (b *Broker) SuspendHandlers() (resume func() error, err error) {
	if b.debugPort == 0 {
		return nil, errors.New("cannot suspend request handlers without Options.Debuggable")
	}
	d, err := attachDebugger(b.debugAddr())
	if err != nil {
		return nil, fmt.Errorf("attach a debugger to broker %d: %w", b.ID, err)
	}
	if err := suspendBrokerHandlers(d); err != nil {
		d.Close()
		return nil, fmt.Errorf("suspend the request handlers of broker %d: %w", b.ID, err)
	}
	return d.Close, nil
}

func suspendBrokerHandlers(d debugger) error {
	threads, err := d.threads()
	if err != nil {
		return err
	}
	found := false
	for _, thread := range threads {
		suspended, err := suspendIfBrokerHandler(d, thread)
		if err != nil && !errors.Is(err, errObjectGone) {
			return err
		}
		found = found || suspended
	}
	if !found {
		return fmt.Errorf("none of its %d threads is a request handler", len(threads))
	}
	return nil
}

// suspendIfBrokerHandler suspends a thread if it is one of the broker's request handlers. A controller's handler
// threads have the same names, so this function checks which APIs the handler serves. The check briefly suspends a
// controller's handler too, because only a suspended thread's stack can be read.
func suspendIfBrokerHandler(d debugger, thread jdwpID) (suspended bool, err error) {
	name, err := d.callForText(jdwpThreadName, thread)
	if err != nil || !strings.Contains(name, "request-handler") {
		return false, err
	}
	if _, err := d.call(jdwpSuspend, thread); err != nil {
		return false, err
	}
	handler, err := d.receiver(thread, func(class string) bool { return strings.HasSuffix(class, "/KafkaRequestHandler;") })
	if err != nil {
		return false, fmt.Errorf("%s: %w", name, err)
	}
	apis, err := d.classOfField(handler, "apis")
	if err != nil {
		return false, fmt.Errorf("%s: %w", name, err)
	}
	if strings.HasSuffix(apis, "/KafkaApis;") {
		return true, nil
	}
	_, err = d.call(jdwpResume, thread)
	return false, err
}
