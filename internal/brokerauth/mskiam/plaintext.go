package mskiam

import (
	"fmt"
	"net/netip"
	"net/url"

	"github.com/coordsvc/coordsvc/internal/envproxy"
)

// metadataIPv6 holds the IPv6 addresses of the credential services of EC2 and EKS. Their IPv4 addresses are link-local.
var metadataIPv6 = netip.MustParsePrefix("fd00:ec2::/64")

// checkPlaintext refuses a request to an unencrypted endpoint on another machine, such as one in AWS_ENDPOINT_URL. Every
// request for credentials carries a secret, or gets one back. The credential services of EC2, ECS and EKS have no TLS, but
// they run on this machine or its host.
func (s *source) checkPlaintext(endpoint *url.URL) error {
	route := envproxy.SecretRoute(endpoint.String())
	ip, _ := netip.ParseAddr(endpoint.Hostname()) // a host name gives the zero Addr, which is in no range
	staysOnHost := (ip.IsLinkLocalUnicast() || metadataIPv6.Contains(ip)) && route.Detour == ""

	if err := route.Check("the AWS credentials", s.settings.AllowPlaintext || staysOnHost); err != nil {
		return &finalError{error: fmt.Errorf("%w; use https:// or NO_PROXY, or set allow-plain-token to accept the risk", err)}
	}
	return nil
}
