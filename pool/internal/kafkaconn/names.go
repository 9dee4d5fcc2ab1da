package kafkaconn

import "errors"

// Named rewrites an error text with Config.SettingNames, so that the text names each setting as the user would write it
// for this cluster. For example, kafka.brokers may become clusters.prod.brokers. If Config.SettingNames is nil, Named
// returns the text unchanged.
func (cfg *Config) Named(text string) string {
	if cfg.SettingNames == nil {
		return text
	}
	return cfg.SettingNames(text)
}

// NamedError returns a copy of an [Error], in which each setting has the name that the user wrote (see [Config.Named]).
// The names change in the error's text, and in the cause and advice that [Parts] returns. The chain of wrapped errors
// stays intact. If err is not itself an *Error, NamedError returns err unchanged.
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

// NamedLike makes text use the same setting names as err. For example, [Config.NamedError] may have changed kafka.brokers
// in err to clusters.prod.brokers, because the user wrote that. NamedLike then makes the same change in text.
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
