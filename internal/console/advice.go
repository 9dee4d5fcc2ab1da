package console

import (
	"net/url"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/english"
)

// This file turns the API's suggestions into links.

// questions has the link text and the screen for each RPC that the API can suggest.
var questions = map[string]struct{ text, screen string }{
	"IsWhole":        {"Check the cluster's health", "lookup"},
	"ListBrokers":    {"Open the broker overview", "brokers"},
	"ListPartitions": {"List the broker's partitions", "partitions"},
	"ListKeys":       {"List the transactional ids", "keys"},
}

// addSuggestions adds a link to the answer for each other question in the list, and for a longer timeout.
func (p *page) addSuggestions(a *answer, list []*coordsvcv1.Suggestion) {
	for _, s := range list {
		if s.GetField() == "timeout" {
			a.WaitLonger = p.waitLonger()
		}

		question, isQuestion := questions[s.GetRpc()]
		params := p.query()
		if field := requestField(s.GetField()); field != nil && !slices.Contains(fixedFields, s.GetField()) {
			params[field.JSONName()] = s.GetValues()
		}
		if next := (link{question.text, p.link(question.screen, params)}); isQuestion && !slices.Contains(a.Suggestions, next) {
			a.Suggestions = append(a.Suggestions, next)
		}
	}
}

// addingExceptions returns a control that adds the suggested exceptions, or nil if there are none.
func addingExceptions(list []*coordsvcv1.Suggestion) *control {
	changes := url.Values{}
	var added []string
	for _, s := range list {
		field, values := requestField(s.GetField()), s.GetValues()
		if field == nil || values == nil || !slices.Contains(exceptions, field.JSONName()) {
			continue
		}

		name := field.JSONName()
		added = append(added, exceptionSubject(name, values))
		changes[name] = append(changes[name], values...)
		if !field.IsList() { // the user may have ticked the checkbox meanwhile
			changes.Add(withoutParam, name)
		}
	}
	if added == nil {
		return nil
	}
	return &control{"Check again, ignoring " + english.And(added), changes.Encode()}
}

// actionOf returns the action of a summary without the suggestion about strict, because the console is always strict.
func actionOf(summary *coordsvcv1.Summary) string {
	action := summary.GetAction()
	for _, s := range summary.GetSuggestions() {
		if s.GetField() == "strict" {
			action = strings.Replace(action, " "+s.GetPhrase(), "", 1)
		}
	}
	return action
}
