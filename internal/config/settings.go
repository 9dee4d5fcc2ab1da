package config

import (
	"time"

	"github.com/coordsvc/coordsvc/internal/config/clientfile"
)

// Settings has the values in force, grouped as in the YAML file. The table describes each one.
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
	Properties      *clientfile.File      // the content of PropertiesFile if it is a pipe, which cannot be read again
	Variables       []clientfile.Variable // those that override PropertiesFile
	Brokers         []string
	Protocol        string // in front of Brokers, for example SASL_SSL, or ""
	ClientID        string
	DiscoverBrokers bool
	DialTimeout     time.Duration
	RequestTimeout  time.Duration
	MaxAPIVersions  int
	MaxListBytes    Size
	AddressMap      []string // host:port=host:port
	Proxy           string   // a URL, which may have a password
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
	Version            string // empty: each secure version
	ServerName         string
	SkipHostNameCheck  bool
	InsecureSkipVerify bool
}

// KafkaSASL has the SASL settings of connections to brokers.
type KafkaSASL struct {
	Mechanism    string // empty: connections do not authenticate
	Username     string
	Password     string
	PasswordFile string
	TokenFile    string
	JAASFile     string // Load puts its settings into Kerberos
	OAuth        KafkaOAuth
	AWS          KafkaAWS
	Kerberos     KafkaKerberos
}

// KafkaKerberos has the settings of GSSAPI. Kerberos has defaults for those that are empty.
type KafkaKerberos struct {
	ServiceName      string
	DomainName       string
	Principal        string
	KeytabFile       string
	UseDefaultKeytab bool
	TicketCacheFile  string
	UseTicketCache   bool
	ConfigFile       string
}

// KafkaOAuth has the settings of the token endpoint for brokers.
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

// KafkaAWS has the settings of AWS_MSK_IAM. The AWS SDK finds those that are empty.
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
}

// Pool has the limits of the connections to each broker.
type Pool struct {
	MaxConnectionsPerBroker int
	MaxIdleTime             time.Duration
	MaxLifetime             time.Duration
	AcquireTimeout          time.Duration
	MaxWaiters              int
}

// Lookup has the limits of a call and of its requests to Kafka.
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

// OIDC has the settings of the issuer of JWTs.
type OIDC struct {
	Issuer    string
	Audience  []string
	CAFile    string
	ClockSkew time.Duration
}

// Admin is the port for probes and operators.
type Admin struct {
	Listener

	Pprof                 bool
	KeyPartitionsInterval time.Duration // 0: off
}

// Limits has the limits for all callers together.
type Limits struct {
	MaxCallsInFlight int
	MaxCallsMemory   Size // 0: chosen at the start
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
