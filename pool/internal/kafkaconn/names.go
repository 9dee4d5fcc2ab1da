package kafkaconn

import "errors"

// Named returns a text with the names that the settings have for this cluster. See Config.SettingNames.
func (cfg *Config) Named(text string) string {
	if cfg.SettingNames == nil {
		return text
	}
	return cfg.SettingNames(text)
}

// NamedError is [Config.Named] for an [Error]. It keeps the chain, and the parts that [Parts] returns.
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

// NamedLike is [Config.Named] for the cluster that an error comes from.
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
