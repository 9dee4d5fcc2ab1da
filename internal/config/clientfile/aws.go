package clientfile

const (
	iamModule       = "software.amazon.msk.auth.iam.IAMLoginModule"
	iamTokenHandler = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler"
)

// aws translates the options of Amazon's library in a login module. Without them, coordsvc would
// log in as someone else.
func (t *translator) aws(module string) {
	const aws = "kafka.sasl.aws."
	t.jaas(module)
	profile := t.value(aws+"profile", option("awsProfileName"))
	role := t.value(aws+"role-arn", option("awsRoleArn"))
	t.value(aws+"role-session-name", option("awsRoleSessionName"))
	t.value(aws+"role-external-id", option("awsRoleExternalId"))
	t.value(aws+"sts-region", option("awsStsRegion"))
	if role && t.has(option("awsRoleAccessKeyId")) && t.has(option("awsRoleSecretAccessKey")) {
		t.value(aws+"role-access-key-id", option("awsRoleAccessKeyId"))
		t.text(aws+"role-secret-access-key-file", option("awsRoleSecretAccessKey"))
		t.text(aws+"role-session-token-file", option("awsRoleSessionToken"))
	}
	if profile || role {
		t.find(option("awsAddDefaultProviders")) // coordsvc then never falls back to other credentials
	}
	if profile && role {
		t.warn(t.entries[option("awsProfileName")], "coordsvc logs in as the role of awsRoleArn, but Java's client tries the profile first; remove one of them so that both use the same identity")
	}
}
