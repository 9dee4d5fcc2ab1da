package config

import (
	"slices"
	"strings"
)

// This file decides where the API listens if the user has not set grpc.address or http.address. The table's defaults admit
// only this machine, because whoever can call the API sees what coordsvc's login to Kafka can see.

// ImageEnv is the environment variable that the container image sets to true. There, the user decides who may connect by
// publishing a port, and a published port doesn't reach the container's loopback addresses. The image can't set the
// addresses themselves, because its variables would override a mounted settings file.
const ImageEnv = EnvPrefix + "IN_IMAGE"

// InImage reports whether the program runs in its container image.
func (l *Loaded) InImage() bool {
	isSet, _ := parseBool(lookupEnv(l.environ, ImageEnv))
	return isSet
}

// authenticates reports whether callers need a token or a certificate.
func (s *Settings) authenticates() bool {
	return s.TLS.ClientAuth == "require" || s.Auth.TokenFile != "" || s.Auth.OIDC.Issuer != ""
}

// widenDefaultAddresses lets the API listen on all addresses by default, if something else keeps strangers out.
func (l *Loaded) widenDefaultAddresses() {
	if !l.authenticates() && !l.InImage() {
		return
	}
	for path, address := range map[string]*string{"grpc.address": &l.GRPC.Address, "http.address": &l.HTTP.Address} {
		if l.origins[path].Source == SourceDefault {
			*address = strings.TrimPrefix(*address, "localhost")
		}
	}
}

// KeptLocal returns the addresses of the API that admit only this machine because the service has no authentication.
func (l *Loaded) KeptLocal() []Entry {
	return slices.DeleteFunc(l.Entries(), func(e Entry) bool {
		return !e.IsDerivedDefault() || e.Value != e.Default
	})
}

// IsDerivedDefault reports whether the value is a default that depends on other settings. A settings file must not repeat
// it, because the API would then stay open when somebody removes the authentication.
func (e Entry) IsDerivedDefault() bool {
	isAPIAddress := e.Path == "grpc.address" || e.Path == "http.address"
	return isAPIAddress && e.Origin.Source == SourceDefault
}

// savedDefaults has the lines in which "coordsvc config -o yaml" used to write defaults that now accept a risk. They
// count as not set, because the user who saved such a file has not chosen to open the API, or to log in without TLS.
var savedDefaults = map[string]string{
	"kafka.tls.enabled": `enabled: false # default`,
	"grpc.address":      `address: ":9090" # default`,
	"http.address":      `address: ":8080" # default`,
}
