using HaAgent.Core.State.Lease;
using HaAgent.Dcs.Contracts;
using HaAgent.Features.Health.Scheduling;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using static HaAgent.Model.Findings.Quantities;

namespace HaAgent.Features.Health.Checks;

/// <summary>Checks the DCS as this member sees it, on connections that the HA loop does not use.</summary>
internal static class DcsChecks
{
    // The fractions of the renewal margin that one request may take. The margin must leave time for several attempts.
    private const double WarningFraction = 0.1;
    private const double CriticalFraction = 0.25;
    private const int MaxReads = 4;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(6);

    /// <summary>The findings that a run decides even if it cannot survey the servers.</summary>
    private static readonly FindingKind[] OfAvailability =
    [
        FindingCatalog.DcsConnection,
        FindingCatalog.DcsNoQuorum,
        FindingCatalog.DcsLatency,
    ];

    public static async Task<CheckResult> RunAsync(CheckContext context, TimeProvider clock)
    {
        await using var dcs = context.Options.Dcs.OpenForOperator(clock);
        var survey = dcs.SurveyAsync(CancellationToken.None);
        var placement = DcsPlacement.ResolveAsync(context.Status.Name, context.KnownMembers);
        var margin = LeaseTimes.GetRenewalMargin(context.Status.LeaseTiming).TotalSeconds;
        var latency = await MeasureFastestReadAsync(dcs, margin * WarningFraction, clock);
        var findings = new DcsFindings(dcs.Name, await survey).Find(clock.GetUtcNow());
        var voters = await (await placement).LocateAsync((await survey).Servers, Instant.Now(clock));
        var isAvailable = (await survey).Availability == DcsAvailability.Available;
        findings = context.KeepEarlier([.. findings], old => !isAvailable && !OfAvailability.Contains(old.Kind));
        var readings = new MemberReadings
        {
            DcsVoters = isAvailable ? voters : null,
            Neighbors = (await placement).FindNeighbors(),
        };
        if (latency is not { } seconds)
        {
            return new(findings, readings);
        }

        // A read proves that there is a quorum, even if the survey has timed out.
        findings = findings.Where(finding => finding.Kind != FindingCatalog.DcsNoQuorum);
        var slow = FindingCatalog.DcsLatency.Create(
            seconds > margin * CriticalFraction ? Severity.Critical : Severity.Warning,
            $"{dcs.Name} responds slowly",
            $"a read takes {FormatSeconds(seconds)}, and a primary is fenced after a delay of {FormatSeconds(margin)}",
            $"Check the network, and the disks and the load of {dcs.Name}, or raise ttl.",
            (await survey).Command
        );
        return new(seconds > margin * WarningFraction ? findings.Append(slow) : findings, readings);
    }

    /// <summary>Reports a <c>retry_timeout</c> that does not fit into the time that the DCS guarantees.</summary>
    public static IEnumerable<Finding> CheckRetryTimeout(HaSettings settings, LeaseTerms terms, AdviceCommands commands)
    {
        var timing = settings.Timing;
        if (settings.IsFailsafeConfigured || GetTolerance(timing.Ttl) >= timing.RetryTimeout)
        {
            yield break;
        }

        // Find the lowest ttl that is sufficient. The result is 0 if the DCS permits none.
        var ttl = Enumerable
            .InfiniteSequence((int)timing.Ttl.TotalSeconds, 1)
            .TakeWhile(seconds => seconds <= terms.MaxLeaseTtl.TotalSeconds)
            .FirstOrDefault(seconds => GetTolerance(TimeSpan.FromSeconds(seconds)) >= timing.RetryTimeout);
        var wanted = timing.RetryTimeout.TotalSeconds;
        var actual = GetTolerance(timing.Ttl).TotalSeconds;
        yield return FindingCatalog.TimingBlocked.Warning(
            "retry_timeout is longer than the DCS outage that the primary survives",
            $"it is {FormatSeconds(wanted)}, but the primary may be fenced after {FormatSeconds(actual)}",
            ttl == 0
                ? "Raise the longest session timeout of the DCS, or turn on failsafe_mode."
                : "Raise ttl, which also delays a failover, or turn on failsafe_mode.",
            ttl == 0 ? commands.SetSetting("failsafe_mode", "true") : commands.SetSetting("ttl", $"{ttl}")
        );

        TimeSpan GetTolerance(TimeSpan value) => LeaseTimes.FitTiming(timing with { Ttl = value }, terms).RetryTimeout;
    }

    /// <summary>Repeats a slow read, because the first one also connects and logs in.</summary>
    /// <returns>The duration in seconds; null if the DCS cannot be read.</returns>
    private static async Task<double?> MeasureFastestReadAsync(IOperatorDcs dcs, double goal, TimeProvider clock)
    {
        var deadline = Instant.Now(clock) + Timeout;
        List<double?> durations = [];
        while (durations.Count < MaxReads && durations.TrueForAll(seconds => seconds > goal))
        {
            var start = Instant.Now(clock);
            if (await dcs.ReadFreshAsync(deadline, CancellationToken.None) is not DcsReading.Available)
            {
                break;
            }

            durations.Add((Instant.Now(clock) - start).TotalSeconds);
        }

        return durations.Min();
    }
}
