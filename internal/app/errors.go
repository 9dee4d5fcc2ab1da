package app

import (
	"errors"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/text/redact"
)

// A SettingsError means that a setting, or a file that it names, cannot be used.
type SettingsError struct{ error }

func (e *SettingsError) Unwrap() error { return e.error }

// withOrigin turns an error about a setting into a SettingsError that also says where the setting was set. It returns
// other errors unchanged.
func withOrigin(err error, loaded *config.Loaded) error {
	var file *reload.Error
	var mistake *config.Error
	switch {
	case errors.As(err, &file):
		err = loaded.Describe(file.Setting, redact.Text(file.Path)+": "+file.Err.Error())
	case errors.As(err, &mistake):
		err = loaded.Describe(mistake.Setting, mistake.Reason)
	default:
		return err
	}
	return &SettingsError{err}
}
