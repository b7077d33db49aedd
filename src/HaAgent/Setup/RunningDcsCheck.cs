using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Dcs.Contracts;
using HaAgent.Features.Health.Checks;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Setup.Validation;

namespace HaAgent.Setup;

/// <summary>The stage of <c>--validate-config</c> that compares the settings with the running DCS.</summary>
internal static class RunningDcsCheck
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Runs the backend's checks, and adds the warnings that depend on the state of the cluster.</summary>
    public static async Task RunAsync(ValidationContext validation, IDcsBackend backend, TimeProvider clock)
    {
        var local = validation.Local;
        var cancellationToken = validation.Cancellation;
        await backend.ResolveHostsAsync(cancellationToken);
        var result = await backend.CheckServersAsync(clock, cancellationToken);
        validation.Report(result.Errors);
        validation.Warn(result.Warnings);
        var address = SqlAddress.Parse(validation.FindString("postgresql.connect_address") ?? "");
        if (result.IsLocalOnly && address is { IsLoopback: false })
        {
            validation.Warn(
                $"{backend.Name} is a single server with only loopback addresses. If each host has its own, each will run a primary. Join the servers into one cluster."
            );
        }

        var cluster = result.Errors.IsEmpty ? await ReadClusterAsync(backend, clock, cancellationToken) : null;
        var stored = cluster?.Config?.Parse();
        var dynamic = CheckedConfig.Validate(stored ?? BootstrapOptions.Read(local.Root).Dcs);
        validation.Warn(stored is null ? [] : DescribeStoredSettings(dynamic));
        validation.Warn(stored is null ? [] : CompareSyncMode(local, dynamic.Document));
        if (WouldCreateCluster(validation, cluster, dynamic) && ExamplePasswords.FindObstacle(local.Root) is { } text)
        {
            validation.Problems.Add($"{text}.");
        }

        if (HaSettingsReader.Read(dynamic.Document, local.ToLocalSettings()) is HaSettingsResult.Accepted accepted)
        {
            var migration = new MigrationCheck(local, dynamic.Document, accepted.Settings, cluster?.Members ?? []);
            var terms = result.LeaseTerms ?? LeaseTerms.Exact;
            terms = migration.HasPatroniMember ? terms with { CandidatesAwaitExpiry = false } : terms;
            var findings = DcsChecks.CheckRetryTimeout(accepted.Settings, terms, new(local.Scope, local.Name));
            validation.Warn(CheckTtl(backend, result, accepted.Settings));
            validation.Warn(findings.Select(finding => finding.ToString()));
            validation.Warn(await migration.GetWarningsAsync(clock, cancellationToken));
        }
    }

    /// <summary>A standby cluster is not new in this sense, because it needs the passwords of its source.</summary>
    private static bool WouldCreateCluster(ValidationContext validation, ClusterState? cluster, CheckedConfig dynamic)
    {
        var hasData = File.Exists(Path.Join(validation.FindString(PostgresSchema.DataDirectory.Path), "PG_VERSION"));
        return cluster is { Initialize: null, Leader: null }
            && !hasData
            && StandbyCluster.FindSection(dynamic.Document) is null;
    }

    private static IEnumerable<string> DescribeStoredSettings(CheckedConfig stored) =>
        stored
            .Invalid.Select(setting =>
                stored.Critical.Contains(setting)
                    ? $"{setting.Message} A member that knows no earlier valid value does not become the leader."
                    : $"{setting.Message} The value is not used."
            )
            .Concat(stored.Warnings)
            .Select(message => $"dynamic configuration: {message}");

    /// <summary>The operator may have added a mode to the file, and expect a reload or a restart to apply it.</summary>
    private static IEnumerable<string> CompareSyncMode(LocalConfiguration local, JsonObject stored)
    {
        var wanted = SyncSchema.Mode.ReadOrDefault(BootstrapOptions.Read(local.Root).Dcs);
        if (wanted != SyncMode.Off && SyncSchema.Mode.ReadOrDefault(stored) == SyncMode.Off)
        {
            var commands = new AdviceCommands(local.Scope, local.Name);
            var command = commands.SetSetting(SyncSchema.Mode.Key, wanted == SyncMode.Quorum ? "quorum" : "true");
            yield return "bootstrap.dcs.synchronous_mode has no effect on an existing cluster, "
                + $"and this one is asynchronous. To turn the mode on, run: {command}";
        }
    }

    private static IEnumerable<string> CheckTtl(IDcsBackend backend, DcsCheckResult result, HaSettings settings)
    {
        var ttl = (settings.ShortTiming ?? settings.Timing).Ttl;
        if (result.LeaseTerms is not { } terms)
        {
            yield break;
        }

        var expiry = terms.GetExpiry(ttl);
        if (expiry > ttl)
        {
            yield return $"ttl = '{ttl.TotalSeconds}': "
                + $"the shortest possible session TTL in {backend.Name} is {terms.MinLeaseTtl.TotalSeconds} s, so the leader lock of a lost host expires only after {expiry.TotalSeconds} s. See \"Timing\" in docs/configure/{backend.Name.ToLowerInvariant()}.md.";
        }
    }

    /// <summary>Returns null if the DCS cannot be read.</summary>
    private static async Task<ClusterState?> ReadClusterAsync(
        IDcsBackend backend,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        await using var dcs = backend.OpenForOperator(clock);
        var reading = await dcs.ReadFreshAsync(Instant.Now(clock) + ReadTimeout, cancellationToken);
        return (reading as DcsReading.Available)?.Cluster;
    }
}
