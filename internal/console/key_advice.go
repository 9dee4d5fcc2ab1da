package console

import "strings"

// adviceFor returns the API's advice for a key, or "" if a link on the page replaces all of it.
func adviceFor(r *result) string {
	return strings.TrimSpace(withoutFlags(r.GetExplanation().GetAdvice()))
}

// checkOtherListener ends the API's advice for a key that does not exist. No page can follow that advice, because the
// service's bootstrap addresses are fixed.
const checkOtherListener = "run coordsvc explain with the client's bootstrap address in --kafka-brokers."

// offerOtherListener replaces the advice to check another listener with the command that does so.
func (box *fix) offerOtherListener(kind *keyKind, key string) {
	text, found := strings.CutSuffix(box.Text, checkOtherListener)
	command := commandLine("explain", []string{key}, kind.flags("--kafka-brokers", "HOST:PORT"), "")
	if found && command != "" && box.Command == "" {
		box.Text, box.Command = text+"run this command with the client's bootstrap address:", command
	}
}
