using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Dcs;
using HaAgent.Dcs.Contracts;
using HaAgent.Hosting.Events;
using HaAgent.Hosting.Guarding;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Hosting.Options;

/// <summary>The validated local configuration, with one typed object per section.</summary>
internal sealed record AgentOptions
{
    /// <summary>The namespace and the scope, as in <c>/service/demo/</c>.</summary>
    public string ClusterPrefix => LocalConfiguration.GetClusterPrefix(Local.Root, Local.Scope);

    public required LocalConfiguration Local { get; init; }
    public required IDcsBackend Dcs { get; init; }
    public required PostgresOptions Postgres { get; init; }
    public required RestApiOptions Rest { get; init; }
    public required CtlOptions Ctl { get; init; }
    public required LogOptions Log { get; init; }

    public required EventOptions Events { get; init; }
    public required BootstrapOptions Bootstrap { get; init; }
    public required string RunDirectory { get; init; }
    public required WatchdogOptions Watchdog { get; init; }

    public required FeatureOptions Features { get; init; }

    /// <summary>Reads and validates all sections.</summary>
    /// <exception cref="ConfigurationException">A setting is invalid. Only the first error is reported.</exception>
    public static AgentOptions Load(LocalConfiguration local, IReadOnlyDictionary<string, string> environment)
    {
        var root = local.Root;
        var (sectionName, section) = DcsSections.Require(root);
        var runDirectory = RunDirectoryLocator.Choose(local, environment);
        var postgres = PostgresOptions.Read(root, local.Scope, local.Name.Value, runDirectory);
        var rest = RestApiOptions.Read(root);
        return new AgentOptions
        {
            Local = local,
            Features = FeatureOptions.Read(local),
            Dcs = DcsFactory.Create(sectionName, section, local.Scope, local.Namespace, local.Name.Value),
            Postgres = postgres,
            Rest = rest,
            Ctl = CtlOptions.Read(root),
            Log = LogOptions.Read(root),
            Events = EventOptions.Read(root),
            Bootstrap = BootstrapOptions.Read(root),
            RunDirectory = runDirectory,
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
            Features = FeatureOptions.Read(local),
            Dcs = DcsSections.Find(local.Root) is { } dcs
                ? DcsFactory.Create(dcs.Name, dcs.Section, Local.Scope, Local.Namespace, Local.Name.Value)
                : Dcs,
            Postgres = PostgresOptions.Read(local.Root, Local.Scope, Local.Name.Value, RunDirectory),
            Rest = RestApiOptions.Read(local.Root),
            Ctl = CtlOptions.Read(local.Root),
            Events = EventOptions.Read(local.Root),
        };

    private static LocalConfiguration ValidateForReload(LocalConfiguration local)
    {
        ConfigurationException.ThrowIfAny(local.Mistakes);
        local.RequireValid();
        _ = MemberTls.CreateForAgent(CtlOptions.Read(local.Root));
        return local;
    }
}
