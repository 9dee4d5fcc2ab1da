package kafkaconn

import "errors"

// Named rewrites the names of settings in a text, such as kafka.brokers, to the names that they have for this cluster.
// It uses Config.SettingNames.
func (cfg *Config) Named(text string) string {
	if cfg.SettingNames == nil {
		return text
	}
	return cfg.SettingNames(text)
}

// NamedError applies [Config.Named] to the text of an [Error], and to the cause and advice that [Parts] returns for it.
// The chain of wrapped errors stays intact.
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

// NamedLike applies [Config.Named] to a text, using the Config of the cluster that err comes from.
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
