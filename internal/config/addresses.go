package config

import "strings"

// An API address without a host, such as the default :8080, means localhost unless something else keeps strangers out,
// because whoever can call the API sees what coordsvc's login to Kafka can see.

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

// keepAPILocal gives the host localhost to each API address that has none, unless the API is protected.
func (l *Loaded) keepAPILocal() {
	if l.authenticates() {
		return
	}
	for path, address := range map[string]*string{"grpc.address": &l.GRPC.Address, "http.address": &l.HTTP.Address} {
		if strings.HasPrefix(*address, ":") && !l.InImage() {
			*address = localhost + *address
			l.keptLocal = append(l.keptLocal, path)
		}
	}
	l.HTTP.OnlyLocalNames = strings.HasPrefix(l.HTTP.Address, localhost+":")
}

const localhost = "localhost"
