package clientfile

import "strings"

// sasl translates the login. protocol is the entry that requires one.
func (t *translator) sasl(protocol entry) {
	mechanism, ok := t.find("sasl.mechanism", "sasl.mechanisms")
	if !ok {
		mechanism = entry{key: "sasl.mechanism", line: protocol.line}
		t.fail(mechanism, "it is not set, and its default GSSAPI (Kerberos) is not supported; use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM")
		return
	}
	name := strings.ToUpper(mechanism.value)
	switch name {
	case "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512":
		t.password()
	case "OAUTHBEARER":
		t.token()
	case "AWS_MSK_IAM":
		t.aws()
	default:
		t.fail(mechanism, "%s is not supported; use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM", strings.Trim(quoted(name), `"`))
		return
	}
	t.give("kafka.sasl.mechanism", name, mechanism)
}

// password translates the login by user name and password.
func (t *translator) password() {
	const username, password = "kafka.sasl.username", "kafka.sasl.password-file"
	t.refuseClasses(nil, "sasl.login.class", "sasl.login.callback.handler.class", "sasl.client.callback.handler.class")
	if jaas, ok := t.find("sasl.jaas.config"); ok {
		options := t.jaas(jaas, "org.apache.kafka.common.security.plain.PlainLoginModule", "org.apache.kafka.common.security.scram.ScramLoginModule")
		if strings.EqualFold(options["tokenauth"], "true") {
			t.fail(jaas, "delegation tokens (tokenauth) are not supported; log in as a user")
		}
		if name := options["username"]; name != "" {
			t.give(username, name, jaas)
		}
		t.giveText(password, options["password"], jaas)
		return
	}
	if e, ok := t.find("sasl.username"); ok {
		t.give(username, e.value, e)
	}
	if e, ok := t.find("sasl.password"); ok {
		t.giveText(password, e.value, e)
	}
}

// aws translates the options of Amazon's login module. Without them, coordsvc would log in as
// someone else.
func (t *translator) aws() {
	jaas, ok := t.find("sasl.jaas.config")
	if !ok {
		return
	}
	options := t.jaas(jaas, "software.amazon.msk.auth.iam.IAMLoginModule")
	for _, option := range [][2]string{
		{"awsProfileName", "kafka.sasl.aws.profile"},
		{"awsRoleArn", "kafka.sasl.aws.role-arn"},
		{"awsRoleSessionName", "kafka.sasl.aws.role-session-name"},
		{"awsRoleExternalId", "kafka.sasl.aws.role-external-id"},
	} {
		if value := options[option[0]]; value != "" {
			t.give(option[1], value, jaas)
		}
	}
}

// jaas returns the options of the login module. Programs that contain Kafka's client may have a
// prefix before the names of its classes.
func (t *translator) jaas(e entry, classes ...string) map[string]string {
	found, err := parseJAAS(e.value)
	if err != nil {
		t.fail(e, "%s", err)
		return nil
	}
	for _, class := range classes {
		if strings.HasSuffix(found.class, class) {
			return found.options
		}
	}
	t.fail(e, "the login module %s is not supported for this mechanism; use %s", found.class, strings.Join(classes, " or "))
	return nil
}

// refuseClasses reports classes with their own way to log in. Classes that end in one of the
// allowed names do what coordsvc does.
func (t *translator) refuseClasses(allowed []string, names ...string) {
next:
	for _, name := range names {
		e, ok := t.find(name)
		if !ok {
			continue
		}
		for _, class := range allowed {
			if strings.HasSuffix(e.value, class) {
				continue next
			}
		}
		t.fail(e, "the class %s is not supported; coordsvc cannot run Java code", shown(e.value))
	}
}
