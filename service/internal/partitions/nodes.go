package partitions

import "slices"

// Nodes is a set of node ids. It is sorted, and an empty set is always nil.
type Nodes []int32

// NodesOf returns the union of lists.
func NodesOf(lists ...[]int32) Nodes {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// Has reports whether the set contains a node.
func (n Nodes) Has(node int32) bool {
	_, found := slices.BinarySearch(n, node)
	return found
}

// With returns the set with one more node. Like append, it may reuse the memory of n.
func (n Nodes) With(node int32) Nodes {
	if at, found := slices.BinarySearch(n, node); !found {
		return slices.Insert(n, at, node)
	}
	return n
}

// Where returns the nodes that satisfy the predicate.
func (n Nodes) Where(keep func(node int32) bool) (kept Nodes) {
	for _, node := range n {
		if keep(node) {
			kept = append(kept, node)
		}
	}
	return kept
}

// Without returns the nodes of n that are not in others.
func (n Nodes) Without(others []int32) Nodes { return without(n, others) }
