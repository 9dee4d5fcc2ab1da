package config

import (
	"time"

	"github.com/coordsvc/coordsvc/internal/config/clientfile"
)

// Settings holds the values of the service's settings, grouped as in the YAML file. The table in table.go describes each
// setting. The command-line client's own settings are in [Terminal].
type Settings struct {
	Kafka    Kafka
	Pool     Pool
	Lookup   Lookup
	GRPC     GRPC
	HTTP     HTTP
	Admin    Admin
	TLS      TLS
	Auth     Auth
	Limits   Limits
	Log      Log
	Tracing  Tracing
	Shutdown Shutdown
}

// Kafka has the settings of the Kafka cluster.
type Kafka struct {
	PropertiesFile  string
	Variables       []clientfile.Variable // environment variables that override options in PropertiesFile
	Brokers         []string
	Protocol        string // the security protocol from a broker prefix such as SASL_SSL://, or ""; may be inherited
	ClientID        string
	DiscoverBrokers bool
	DialTimeout     time.Duration
	RequestTimeout  time.Duration
	MaxAPIVersions  int
	MaxListBytes    Size
	AddressMap      []string // each entry is a broker's host:port, "=", and the host:port to dial instead
	Proxy           string   // the URL of a SOCKS5 proxy, which may contain a password
	TLS             KafkaTLS
	SASL            KafkaSASL
}

// KafkaTLS has the TLS settings of connections to brokers.
type KafkaTLS struct {
	Enabled            bool
	CAFile             string
	CertFile           string
	KeyFile            string
	CRLFile            string
	Version            string // empty allows both TLS 1.2 and TLS 1.3
	ServerName         string
	SkipHostNameCheck  bool
	InsecureSkipVerify bool
}

// KafkaSASL has the SASL settings of connections to brokers.
type KafkaSASL struct {
	Mechanism    string // empty means that connections don't authenticate
	Username     string
	Password     string
	PasswordFile string
	TokenFile    string
	JAASFile     string // Load copies the settings from this file into the Kerberos field
	OAuth        KafkaOAuth
	AWS          KafkaAWS
	Kerberos     KafkaKerberos
}

// KafkaKerberos holds the settings for logging in to brokers with Kerberos (the SASL mechanism GSSAPI). Most empty fields
// fall back to the Kerberos defaults.
type KafkaKerberos struct {
	ServiceName string
	DomainName  string
	Principal   string
	KeytabFile  string
	// UseDefaultKeytab makes coordsvc use the system's default keytab if KeytabFile is empty.
	UseDefaultKeytab bool
	TicketCacheFile  string
	UseTicketCache   bool
	ConfigFile       string
}

// KafkaOAuth holds the settings of the OAuth endpoint that issues the tokens with which coordsvc logs in to brokers.
type KafkaOAuth struct {
	TokenEndpointURL    string
	ClientID            string
	ClientSecret        string
	ClientSecretFile    string
	ClientAssertionFile string
	Username            string
	PasswordFile        string
	RefreshTokenFile    string
	Scope               string
	Audience            string
	CAFile              string
	Extensions          []string // name=value
}

// KafkaAWS holds the settings of the AWS_MSK_IAM mechanism. See table.go for what applies if a field is empty.
type KafkaAWS struct {
	Region          string
	Profile         string
	RoleARN         string
	RoleSessionName string
	RoleExternalID  string
	STSRegion       string

	RoleAccessKeyID         string
	RoleSecretAccessKeyFile string
	RoleSessionTokenFile    string

	// AllowPlaintext is not a setting. It is true if the user has accepted unencrypted requests for credentials.
	AllowPlaintext bool
}

// Pool holds the settings that limit the pool of connections to the brokers.
type Pool struct {
	MaxConnectionsPerBroker int
	MaxIdleTime             time.Duration
	MaxLifetime             time.Duration
	AcquireTimeout          time.Duration
	MaxWaiters              int
}

// Lookup holds the lookup.* settings, such as the key limit and the timeouts of an API call.
type Lookup struct {
	MaxKeys        int
	ChunkKeys      int
	PipelineWindow int
	DefaultTimeout time.Duration
	MaxTimeout     time.Duration
	ReadOnly       bool
}

// Listener is one port that the service listens on.
type Listener struct {
	Address string
}

// GRPC is the gRPC port.
type GRPC struct {
	Listener

	Reflection bool
}

// HTTP is the REST port.
type HTTP struct {
	Listener

	Console     bool
	Docs        bool
	IdleTimeout time.Duration
	// OnlyLocalNames is not a setting. Load sets it if only the host localhost keeps strangers out.
	OnlyLocalNames bool
}

// TLS has the TLS settings of the gRPC and REST ports.
type TLS struct {
	Enabled      bool
	CertFile     string
	KeyFile      string
	ClientAuth   string
	ClientCAFile string
}

// Auth has the settings of authentication and authorization.
type Auth struct {
	AllowedSubjects []string
	TokenFile       string
	OIDC            OIDC
	PolicyFile      string
}

// OIDC holds the settings of the OpenID Connect provider that issues the callers' JWTs.
type OIDC struct {
	Issuer    string
	Audience  []string
	Subjects  []string
	CAFile    string
	ClockSkew time.Duration
}

// Admin has the settings of the admin port, which serves health checks and metrics.
type Admin struct {
	Listener

	Pprof                 bool
	KeyPartitionsInterval time.Duration // how often to check the coordinator partitions; 0 means never
}

// Limits holds the limits that protect the service from overload.
type Limits struct {
	MaxCallsInFlight int
	MaxCallsMemory   Size // 0 derives the limit from GOMEMLIMIT at startup
	MaxMessageBytes  Size
	MaxConnectionAge time.Duration
	MaxWaitingKeys   int
}

// Log has the settings of the log.
type Log struct {
	Level  string
	Format string
}

// Tracing has the settings of traces.
type Tracing struct {
	Endpoint    string
	SampleRatio float64
}

// Shutdown has the timeouts of a graceful stop.
type Shutdown struct {
	DrainDelay   time.Duration
	DrainTimeout time.Duration
}
