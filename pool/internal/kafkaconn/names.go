package kafkaconn

import "errors"

// Named rewrites the names of coordsvc's settings in an error text, such as kafka.brokers, with Config.SettingNames.
// That lets the text use the names under which the user has configured this cluster.
func (cfg *Config) Named(text string) string {
	if cfg.SettingNames == nil {
		return text
	}
	return cfg.SettingNames(text)
}

// NamedError rewrites the names of settings (see [Config.Named]) in the text of an [Error], and in the cause and advice
// that [Parts] returns for it. The chain of wrapped errors stays intact. Any other error is returned unchanged.
func (cfg *Config) NamedError(err error) error {
	e, ok := err.(*Error) //nolint:errorlint // the text of an error around it would be lost
	if !ok || cfg.SettingNames == nil {
		return err
	}
	named := *e
	named.Err = &namedError{e.Err, cfg}
	if advised := (*advisedError)(nil); Advised(e.Err) && errors.As(e.Err, &advised) {
		named.Err = &advisedError{named.Err, cfg.Named(advised.cause), cfg.Named(advised.advice)}
	}
	return &named
}

// NamedLike rewrites the names of settings in a text (see [Config.Named]), in the same way as they were rewritten in
// err. If err has not been through [Config.NamedError], the text stays unchanged.
func NamedLike(err error, text string) string {
	var named *namedError
	if !errors.As(err, &named) {
		return text
	}
	return named.cfg.Named(text)
}

type namedError struct {
	error
	cfg *Config
}

func (e *namedError) Error() string { return e.cfg.Named(e.error.Error()) }

func (e *namedError) Unwrap() error { return e.error }
