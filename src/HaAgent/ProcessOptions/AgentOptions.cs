using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Validation;
using HaAgent.Dcs;
using HaAgent.Dcs.Contracts;
using HaAgent.Events;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Postgres.PgBouncer;
using HaAgent.Postgres.Settings;

namespace HaAgent.ProcessOptions;

/// <summary>The validated local configuration, with one typed object per section.</summary>
internal sealed record AgentOptions
{
    /// <summary>The namespace and the scope, as in <c>/service/demo/</c>.</summary>
    public string ClusterPrefix => $"{Local.Namespace}/{Local.Scope.Trim('/')}/";

    public required LocalConfiguration Local { get; init; }
    public required IDcsBackend Dcs { get; init; }
    public required PostgresOptions Postgres { get; init; }
    public required RestApiOptions Rest { get; init; }
    public required WebOptions Web { get; init; }
    public required HaProxyOptions HaProxy { get; init; }
    public required CtlOptions Ctl { get; init; }
    public PgBouncerOptions? PgBouncer { get; init; }
    public required LogOptions Log { get; init; }

    public required EventOptions Events { get; init; }
    public required BootstrapOptions Bootstrap { get; init; }
    public ImmutableArray<FloatingIpOptions> FloatingIps { get; init; } = [];
    public required string RunDirectory { get; init; }
    public required bool IsGuardEnabled { get; init; }
    public required WatchdogOptions Watchdog { get; init; }

    /// <summary>Reads and validates all sections.</summary>
    /// <exception cref="ConfigurationException">A setting is invalid. Only the first error is reported.</exception>
    public static AgentOptions Load(LocalConfiguration local, IReadOnlyDictionary<string, string> environment)
    {
        var root = local.Root;
        var (section, sectionName) = GetDcsSection(root);
        var runDirectory = RunDirectoryLocator.Choose(local, environment);
        var postgres = PostgresOptions.Read(root, local.Scope, local.Name.Value, runDirectory);
        var rest = RestApiOptions.Read(root);
        return new AgentOptions
        {
            Local = local,
            Dcs = DcsFactory.Create(sectionName, section, local.Scope, local.Namespace, local.Name.Value),
            Postgres = postgres,
            Rest = rest,
            Web = WebOptions.Read(root),
            HaProxy = HaProxyOptions.Read(root),
            Ctl = CtlOptions.Read(root),
            PgBouncer = PgBouncerOptions.Read(root),
            Log = LogOptions.Read(root),
            Events = ReadEvents(root),
            Bootstrap = BootstrapOptions.Read(root),
            FloatingIps = FloatingIpOptions.Read(root),
            RunDirectory = runDirectory,
            IsGuardEnabled = ReadGuardEnabled(root),
            Watchdog = WatchdogOptions.Read(root),
        };
    }

    /// <summary>
    /// Returns a copy in which the sections that can change at run time are read again from <paramref name="local"/>.
    /// </summary>
    /// <exception cref="ConfigurationException">A setting is invalid. Only the first error is reported.</exception>
    public AgentOptions WithReloadedSections(LocalConfiguration local) =>
        WithCredentials(ValidateForReload(local)) with
        {
            Web = WebOptions.Read(local.Root),
            HaProxy = HaProxyOptions.Read(local.Root),
            FloatingIps = FloatingIpOptions.Read(local.Root),
            Log = LogOptions.Read(local.Root),
            Watchdog = WatchdogOptions.Read(local.Root),
        };

    /// <summary>Returns a copy with the present content of the certificate, password and token files.</summary>
    /// <exception cref="ConfigurationException">A file is unusable.</exception>
    public AgentOptions WithCurrentCredentials() => WithCredentials(Local.WithCurrentSecrets());

    private AgentOptions WithCredentials(LocalConfiguration local) =>
        this with
        {
            Local = local,
            Dcs = DcsSections.Find(local.Root) is var (name, section)
                ? DcsFactory.Create(name, section, Local.Scope, Local.Namespace, Local.Name.Value)
                : Dcs,
            Postgres = PostgresOptions.Read(local.Root, Local.Scope, Local.Name.Value, RunDirectory),
            Rest = RestApiOptions.Read(local.Root),
            Ctl = CtlOptions.Read(local.Root),
            PgBouncer = PgBouncerOptions.Read(local.Root),
            Events = ReadEvents(local.Root),
        };

    /// <summary>Reads <c>haagent.guard</c>, which enables the lease guard process. The default is on.</summary>
    internal static bool ReadGuardEnabled(JsonObject root) =>
        (root["haagent"] as JsonObject)?["guard"] switch
        {
            null => true,
            var node => ValueParsers.ParseBool(node)
                ?? throw new ConfigurationException("haagent.guard", node.ToString(), "must be on or off."),
        };

    /// <summary>Reads the settings of the journal and the webhooks, and checks the webhooks' CA files.</summary>
    internal static EventOptions ReadEvents(JsonObject root)
    {
        var options = EventOptions.Read(root);
        foreach (var webhook in options.Webhooks)
        {
            _ = WebhookSender.CreateTlsOptions(webhook);
        }

        return options;
    }

    private static LocalConfiguration ValidateForReload(LocalConfiguration local)
    {
        LocalConfigurationChecks.RequireReloadable(local.Root);
        // haagent.guard takes effect only at the next start. Validate it now, because an invalid value would make that
        // start fail.
        _ = ReadGuardEnabled(local.Root);
        return local;
    }

    private static (JsonObject Section, string Name) GetDcsSection(JsonObject root)
    {
        return DcsSections.Find(root) is var (name, section)
            ? (section, name)
            : throw new ConfigurationException(
                "etcd3",
                null,
                "is missing. List the etcd servers there, for example hosts: 10.0.0.1:2379,10.0.0.2:2379, or add a consul section."
            );
    }
}
