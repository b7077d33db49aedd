using HaAgent.Core.Node;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Loop;

/// <summary>
/// Warns if slow renewals or stalls of the HA loop use a large part of the renewal margin, which is the time from when
/// a renewal is due until the primary is fenced. No decision depends on these measurements.
/// </summary>
/// <remarks>Replicas are measured too, because each of them may become the leader.</remarks>
internal sealed class TimingMarginMonitor(LoopServices loop, LoopMeter meter)
{
    /// <summary>A delay causes a warning if it is longer than this fraction of the margin.</summary>
    private const double WarningFraction = 0.25;

    /// <summary>How often each kind of warning is logged, and how long it is published as a problem.</summary>
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private readonly RepeatFilter _logFilter = new(WarningInterval, loop.Clock);

    /// <summary>When the first attempt of the renewal in progress was sent.</summary>
    private Instant? _renewingSince;
    private TimeSpan _longestRenewal;
    private TimeSpan _longestStall;
    private Instant _problemEndsAt = Instant.Never;

    /// <summary>Measures each renewal from its first attempt until the DCS has confirmed one.</summary>
    public void OnEventApplied(NodeEvent nodeEvent)
    {
        switch (nodeEvent)
        {
            case LeaseRequestSent { Request: DcsRequest.Renewing }:
                _renewingSince ??= Instant.Now(loop.Clock);
                break;
            case LeaseRequestCompleted { Result.Outcome: not LeaseOutcome.Unknown }:
                EndRenewal();
                break;
            case SessionRenewalAttempted attempt:
                _renewingSince ??= attempt.SentAt;
                if (attempt.IsRenewed)
                {
                    EndRenewal();
                }

                break;
        }
    }

    /// <summary>Records a period in which the loop could not react, because it woke up late or was busy.</summary>
    public void RecordStall(Instant start, Instant end)
    {
        var duration = loop.Kills.GetTimeOutsideKill(start, end);
        _longestStall = duration > _longestStall ? duration : _longestStall;
    }

    /// <summary>Compares the measurements since the last call with the margin of the timing in force.</summary>
    public void Check(NodeView view)
    {
        var renewal = _longestRenewal;
        var stall = _longestStall;
        _longestRenewal = TimeSpan.Zero;
        _longestStall = TimeSpan.Zero;
        var margin = LeaseTimes.GetRenewalMargin(view.LeaseTiming);
        if (stall > margin * WarningFraction)
        {
            // A stall of the loop also delays the response to a renewal, so DCS latency is not reported as well.
            meter.RecordSchedulingWarning();
            Warn(
                view,
                nameof(stall),
                $"the HA loop was stalled for {Format(stall)}",
                "reserve CPU time and memory for the agent"
            );
        }
        else if (renewal > margin * WarningFraction && renewal < view.Settings.Ttl)
        {
            // A longer delay is a DCS outage, which has its own messages.
            meter.RecordDcsWarning();
            Warn(
                view,
                nameof(renewal),
                $"the DCS took {Format(renewal)} to renew the lease",
                "check the disks, the network and the elections of the DCS"
            );
        }
        else if (view.At >= _problemEndsAt)
        {
            _problemEndsAt = Instant.Never;
            loop.Node.Apply(new TimingMarginChecked(Problem: null));
        }
    }

    private static string Format(TimeSpan duration) => $"{duration.TotalSeconds:0.0} s";

    private void EndRenewal()
    {
        if (_renewingSince is { } since)
        {
            var duration = loop.Kills.GetTimeOutsideKill(since, Instant.Now(loop.Clock));
            _longestRenewal = duration > _longestRenewal ? duration : _longestRenewal;
        }

        _renewingSince = null;
    }

    private void Warn(NodeView view, string kind, string measurement, string advice)
    {
        var settings = view.Settings;
        var isProfileInForce = settings.Timing == settings.Profile.Timing;
        var margin = LeaseTimes.GetRenewalMargin(view.LeaseTiming);
        var problem =
            $"{measurement}, and a primary is fenced after a delay of {Format(margin)}; "
            + $"{advice}, or {(isProfileInForce ? "set haagent.failover_profile to default" : "raise ttl")}";
        var level = _logFilter.GetLevel(LogLevel.Warning, kind, text: "");
        LoopLog.TimingMarginIsSmall(loop.Logger, level, settings.Timing, problem);
        _problemEndsAt = view.At + WarningInterval;

        // Publishing a new text writes the member key, which adds load to a slow DCS. Publish it only as often as the
        // warning is logged.
        if (level == LogLevel.Warning)
        {
            loop.Node.Apply(new TimingMarginChecked(problem));
        }
    }
}
