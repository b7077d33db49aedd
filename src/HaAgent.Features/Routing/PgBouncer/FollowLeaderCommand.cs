using System.Runtime.InteropServices;
using System.Threading.Channels;
using HaAgent.Dcs.Contracts;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Systemd;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Network;
using HaAgent.Platform.Threading;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>
/// Implements <c>--follow-leader</c>, which keeps a PgBouncer on a host without PostgreSQL pointed to the leader.
/// </summary>
internal static class FollowLeaderCommand
{
    private static readonly TimeProvider Clock = BoottimeTimeProvider.Instance;
    private static readonly TimeSpan LogCloseTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan FirstLeaderTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The follower has no lease. This timing lets it notice a lost DCS server within a few seconds, which matters if
    /// that server was on the primary's host. It tolerates as slow a DCS as the members do by default.
    /// </summary>
    private static readonly Timing DcsTiming = new(
        Ttl: TimeSpan.FromSeconds(20),
        LoopWait: TimeSpan.FromSeconds(2),
        RetryTimeout: TimeSpan.FromSeconds(10)
    );

    /// <summary>Runs until SIGTERM or SIGINT, and returns the exit code.</summary>
    /// <exception cref="ConfigurationException">The configuration is invalid.</exception>
    public static async Task<int> RunAsync(string? configPath, SettingSchema schema)
    {
        RuntimeThreads.Start();

        // Each entry derives new options from the current ones. A signal to stop completes the channel.
        var reloads = Channel.CreateUnbounded<Func<FollowerOptions, FollowerOptions>>();
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var hangUp = InheritedSignals.Handle(Libc.SIGHUP, () =>
            reloads.Writer.TryWrite(_ => FollowerOptions.Load(configPath, schema))
        );
        using var systemd = SdNotify.FromEnvironment();
        var options = FollowerOptions.Load(configPath, schema, isStart: true);
        using var log = new AgentLog(options.Log, Clock);
        var logger = log.CreateLogger(PgBouncerLog.Category);
        HostResolver.Shared.Logger = logger;
        PgBouncerLog.Following(logger, ProductVersion.Current, options.Local.Scope, options.Dcs.Name);
        foreach (var notice in options.Local.Mistakes.Concat(options.Local.Warnings))
        {
            HostLog.Notice(logger, notice);
        }

        BackgroundTask.ProcessLogger = logger;

        // A changed password or certificate is applied without the other changes of the configuration file.
        using var credentials = CredentialFiles.Shared.Watch(Clock, logger, () =>
            reloads.Writer.TryWrite(current => FollowerOptions.Read(current.Local.WithCurrentSecrets()))
        );
        await using (var dcs = options.Dcs.Start(DcsTiming, Clock, new Random(), log.CreateLogger("HaAgent.Dcs")))
        {
            var context = new PoolerContext(dcs, new StatusCache(), Clock, logger)
            {
                IsFollower = true,
                OutageMark = new(options.Local.Scope),
            };
            await using var service = new PgBouncerService(context);
            service.Apply(options.PgBouncer);
            systemd.SendReady();
            _ = Task.Run(() => WarnIfNoLeaderAsync(context, options)).Observe("waiting for a leader", logger);
            using var stopping = new CancellationTokenSource();
            var probing = Task.Run(() => new LeaderHostProber(context, DcsTiming.Ttl).RunAsync(stopping.Token))
                .Observe("probing the host of the leader", logger);

            // The service works in the background. This loop only applies the reloads, until the process is stopped.
            await foreach (var reload in reloads.Reader.ReadAllAsync())
            {
                options = await ReloadAsync(() => reload(options), log, dcs, service) ?? options;
            }

            await stopping.CancelAsync();
            await probing;
        }

        return log.Close(LogCloseTimeout) ? 0 : ExitCodes.LogIncomplete;

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            reloads.Writer.TryComplete();
        }
    }

    /// <summary>Implements <c>--follow-leader --validate-config</c>, and returns the exit code.</summary>
    /// <exception cref="ConfigurationException">The configuration is invalid.</exception>
    public static async Task<int> ValidateAsync(string? configPath, SettingSchema schema)
    {
        var options = FollowerOptions.Load(configPath, schema);
        var (errors, findings) = await PoolerValidation.RunAsync(options.PgBouncer, Clock, CancellationToken.None);
        await options.Dcs.ResolveHostsAsync(CancellationToken.None);
        List<string> warnings = [.. findings.Select(FeatureCheck.Format), .. options.Local.Warnings];
        await using var dcs = options.Dcs.OpenForOperator(Clock);
        var reading = await dcs.ReadFreshAsync(Instant.Now(Clock) + FirstLeaderTimeout, CancellationToken.None);
        if (reading is not DcsReading.Available { Cluster: var cluster })
        {
            errors.Add($"{dcs.Name} at {dcs.Address} cannot be read: {dcs.LastFailure}");
        }
        else if (cluster.Members.IsEmpty)
        {
            warnings.Add($"the cluster {options.Local.Scope} has no members in {dcs.Name}. Check scope and namespace");
        }

        foreach (var line in errors.Concat(warnings.Select(warning => $"warning: {warning}")))
        {
            await Console.Error.WriteLineAsync(line);
        }

        return errors.Count > 0 ? ExitCodes.ConfigurationError : 0;
    }

    private static async Task WarnIfNoLeaderAsync(PoolerContext context, FollowerOptions options)
    {
        await Task.Delay(FirstLeaderTimeout, Clock);
        if (context.FindTarget() is null)
        {
            PgBouncerLog.NoLeader(context.Logger, options.Local.Scope, options.Dcs.Name);
        }
    }

    /// <returns>The new options; null if they are invalid.</returns>
    private static async Task<FollowerOptions?> ReloadAsync(
        Func<FollowerOptions> load,
        AgentLog log,
        IAgentDcs dcs,
        PgBouncerService service
    )
    {
        var logger = log.CreateLogger(PgBouncerLog.Category);
        try
        {
            var options = load();
            log.Apply(options.Log);
            foreach (var notice in options.Local.Warnings)
            {
                HostLog.Notice(logger, notice);
            }

            service.Apply(options.PgBouncer);
            await dcs.ReloadAsync(options.Dcs, CancellationToken.None);
            PgBouncerLog.Reloaded(logger);
            return options;
        }
        catch (ConfigurationException e)
        {
            PgBouncerLog.NotReloaded(logger, e.Message);
            return null;
        }
    }
}
