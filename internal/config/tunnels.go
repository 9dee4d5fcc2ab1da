package config

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// This file handles kafka.address-map and kafka.proxy, which change the address that coordsvc dials to reach a broker.

func addressMap() Limit {
	return Limit{
		Syntax: "host:port=host:port, ...", separators: ",",
		check: func(value any) error {
			_, err := parseAddressMap(value.([]string))
			return err
		},
	}
}

func parseAddressMap(entries []string) (map[string]string, error) {
	targets := make(map[string]string, len(entries))
	for _, entry := range entries {
		addr, target, found := strings.Cut(entry, "=")
		if !found || strings.Contains(entry, "://") {
			return nil, fmt.Errorf("%q is not host:port=host:port, for example kafka-0.kafka:9092=127.0.0.1:19092", entry)
		}
		addr, target = strings.ToLower(strings.TrimSpace(addr)), strings.TrimSpace(target)
		if err := errors.Join(checkBrokerAddress(addr), checkBrokerAddress(target)); err != nil {
			return nil, err
		}
		if earlier, twice := targets[addr]; twice && earlier != target {
			return nil, fmt.Errorf("%q has two targets; keep one", addr)
		}
		targets[addr] = target
	}
	return targets, nil
}

// Targets returns kafka.address-map as a map from a broker's address, in lowercase, to the address to dial instead.
func (k *Kafka) Targets() map[string]string {
	targets, _ := parseAddressMap(k.AddressMap) // Load has checked it
	return targets
}

// socksProxy returns the Limit for a setting that holds a SOCKS5 proxy's URL. The Limit adds socks5:// if the scheme is
// missing, because package redact needs a scheme to find the password. The Limit's errors never quote the value.
func socksProxy() Limit {
	return Limit{
		Syntax: "URL",
		spell: func(text string) string {
			if text = spelling.Plain(text); text != "" && !strings.Contains(text, "://") {
				return "socks5://" + text
			}
			return text
		},

		check: func(value any) error {
			u, err := url.Parse(value.(string))
			switch {
			case value == "":
				return nil
			case err == nil && u.Scheme != "socks5" && u.Scheme != "socks5h":
				return errors.New("coordsvc supports only SOCKS5 proxies; write socks5://host:port")
			case err != nil || checkBrokerAddress(u.Host) != nil || strings.Trim(u.Path, "/")+u.RawQuery+u.Fragment != "":
				return errors.New("the value is not socks5://host:port; percent-encode special characters in the user name and the password")
			}
			return nil
		},
	}
}

// ProxyURL returns kafka.proxy, or nil if it is not set.
func (k *Kafka) ProxyURL() *url.URL {
	if k.Proxy == "" {
		return nil
	}
	u, _ := url.Parse(k.Proxy) // Load has checked it
	return u
}
