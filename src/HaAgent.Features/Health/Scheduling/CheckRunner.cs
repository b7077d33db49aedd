using System.Collections.Concurrent;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Options;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Health.Scheduling;

/// <summary>Runs this member's checks, apart from the HA loop.</summary>
/// <remarks>
/// Only cheap checks run in every round, because running all of them would take most of an idle agent's CPU time.
/// </remarks>
/// <param name="getWriteProbePassedAt">Returns when the write probe last passed; null if it fails.</param>
internal sealed class CheckRunner(
    IEnumerable<NodeCheck> checks,
    AgentOptions startupOptions,
    StatusCache statuses,
    Func<Instant?> getWriteProbePassedAt,
    TimeProvider clock
) : IReloadable
{
    /// <summary>Well below the two seconds that a client waits for a member's report.</summary>
    private static readonly TimeSpan MaxReportDelay = TimeSpan.FromMilliseconds(400);

    /// <summary>The leader starts a round of the write probe at least every three seconds.</summary>
    private static readonly TimeSpan MaxWriteProbeAge = TimeSpan.FromSeconds(15);

    private readonly List<ScheduledCheck> _checks = [.. checks.Select(check => new ScheduledCheck(check, clock))];
    private readonly ServingLeader _leader = new(statuses, clock);
    private readonly ConcurrentDictionary<NodeName, Member> _knownMembers = [];
    private volatile AgentOptions _options = startupOptions;
    private int _reloadCount;

    /// <summary>The local configuration as of the last reload.</summary>
    public AgentOptions Options => _options;

    public bool UsesCredentials => true;

    public void Apply(AgentOptions options)
    {
        _options = options;
        Interlocked.Increment(ref _reloadCount);
    }

    /// <summary>Returns the input of the checks; null until the HA loop has published a status.</summary>
    public CheckContext? CreateContext()
    {
        if (statuses.Latest is not { } status)
        {
            return null;
        }

        foreach (var member in status.LastCluster?.Members ?? [])
        {
            _knownMembers[member.Name] = member;
        }

        var context = new CheckContext(status, _options)
        {
            ServingLeader = _leader.Current,
            KnownMembers = _knownMembers.Values,
            StartedAt = Instant.Now(clock),
        };
        var findings = _checks.Where(check => !check.Schedule.IsRare).SelectMany(check => check.GetFindings(context));
        return context with { Faults = [.. findings.Concat(status.Findings).Where(finding => finding.IsFault)] };
    }

    /// <summary>Runs the checks that are due. If they find a new fault, the others then look for its cause.</summary>
    /// <param name="isRead">Whether a person is waiting for the findings.</param>
    public async Task RunDueAsync(bool isRead)
    {
        if (CreateContext() is not { } before)
        {
            return;
        }

        await RunDueAsync(before, isRead);
        if (CreateContext() is not { } after)
        {
            return;
        }

        var hasNewFault = after.Faults.ExceptBy(before.Faults.Select(fault => fault.Id), fault => fault.Id).Any();
        if (hasNewFault)
        {
            await RunDueAsync(after, isRead: false);
        }
    }

    /// <summary>Returns the findings without their confidential details, within a fraction of a second.</summary>
    /// <param name="refreshes">Whether to run the checks whose results are too old for a person.</param>
    public async Task<(Finding[] Findings, MemberReadings Readings)> GetPublicFindingsAsync(bool refreshes)
    {
        if (refreshes)
        {
            await RunDueAsync(isRead: true)
                .WaitAsync(MaxReportDelay, clock)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        // A DCS server that drops packets delays the very check that would report it, so the last result may be old.
        var readings = GetReadings();
        if (refreshes)
        {
            var now = Instant.Now(clock);
            readings = readings with { DcsVoters = readings.DcsVoters?.Select(voter => voter.AsOf(now)).ToArray() };
        }

        var findings = GetFindings().Where(IsPublic);
        return ([.. findings.Select(finding => (finding with { Detail = null }).ToPrintable())], readings);
    }

    /// <summary>An anonymous client must not learn that it can guess a password.</summary>
    public static bool IsPublic(Finding finding) => finding.Kind != FindingCatalog.ExamplePassword;

    /// <summary>Returns what the last runs have observed, with its present age.</summary>
    public MemberReadings GetReadings() =>
        CreateContext() is { } context
            ? _checks.Aggregate(new MemberReadings { WriteProbe = ReadWriteProbe(context) }, (all, check) =>
                all.Merge(check.GetReadings(context))
            )
            : MemberReadings.None;

    /// <summary>Runs every check now, and returns the findings with their confidential details.</summary>
    public Task<Finding[]> RunAllAsync() => RunNowAsync(_checks);

    /// <summary>Like <see cref="RunAllAsync"/>, but runs only the checks that predict a failed start.</summary>
    public Task<Finding[]> RunStartChecksAsync() => RunNowAsync(_checks.FindAll(check => check.FindsStartFaults));

    private async Task<Finding[]> RunNowAsync(List<ScheduledCheck> selected)
    {
        await RunAgainAsync(selected);

        // A check may have begun to apply in the meantime, as just after a restart of the leader.
        await RunAgainAsync(selected.Where(check => !check.HasResult));
        return [.. GetFindings().Select(finding => finding.ToPrintable())];
    }

    private async Task RunAgainAsync(IEnumerable<ScheduledCheck> selected)
    {
        if (CreateContext() is { } context)
        {
            var situation = DescribeSituation(context);
            await Task.WhenAll(
                selected.Select(check => check.RunAgainAsync(context with { IsRequested = true }, situation))
            );
        }
    }

    /// <summary>Returns the findings of the last runs. Their texts are confidential, and not printable yet.</summary>
    public IEnumerable<Finding> GetFindings()
    {
        if (CreateContext() is not { } context)
        {
            yield break;
        }

        var node = context.Status;

        var findings = node.Findings.Concat(_checks.SelectMany(check => check.GetFindings(context))).ToList();
        var canClientsWrite = GetReadings().ClientLogin is Observation { IsCurrent: true };
        var doLoginsFail = findings.Exists(finding => finding.Kind == FindingCatalog.ServerLogin && finding.IsFault);
        foreach (var found in findings)
        {
            var finding = Attribute(found, context) with
            {
                IsSilenced = node.Settings.SilencedFindings.Contains(found.Id),
            };

            // A login that has got a writable session outweighs a finding that only suggests an outage.
            if (canClientsWrite && finding.Kind.Has(FindingTraits.Indirect))
            {
                finding = finding.AtMostWarning();
            }

            if (doLoginsFail && context.Commands.IsQuery(finding.Command))
            {
                finding = finding.WithRemedy("Restore the logins first, because the remedy needs one.", command: null);
            }

            yield return node.Settings.Platform.Adapt(finding, node.Scope);
        }
    }

    /// <summary>Returns a text that changes whenever the results of the checks may have become outdated.</summary>
    public string DescribeSituation(CheckContext context)
    {
        var node = context.Status;
        var cluster = context.Status.LastCluster;
        IEnumerable<object?> parts =
        [
            (_reloadCount, node.Role, node.State, node.LastReplicationState, node.PendingRestart.Length),
            (node.Cluster?.LeaderName, context.ServingLeader?.Name, cluster?.ConfigVersion),
            cluster?.Operations.Last is { IsRunning: false } ended ? ended.StartedAt : null,
            cluster?.Operations.Backups.Last is { IsRunning: false } backup ? backup.StartedAt : null,
            node.Postgres.Sql is SqlReading.Answered { ReplayBlocker: not null },
            node.View?.State.Housekeeping.OversizedSlot,
            .. (cluster?.Members ?? []).Select(member => $"{member.Name} {member.Role} {member.State}"),
            .. context.Faults.Select(finding => finding.Id),
        ];
        return string.Join(' ', parts);
    }

    private SourceReading ReadWriteProbe(CheckContext context)
    {
        var name = context.Status.Name;

        // The probe commits nothing, so it does not notice a missing standby.
        var doCommitsWait = context.Faults.Any(fault =>
            fault.Kind == FindingCatalog.CommitsBlocked || fault.Kind == FindingCatalog.CommitsWaiting
        );
        if (doCommitsWait || context.Status.AreCommitsBlocked)
        {
            return NotObserved.Failed($"commits on {name} wait for a synchronous standby", "Check the standbys.");
        }

        return getWriteProbePassedAt() is { } time
            ? Observation.Create($"{name} passed its write probe", Instant.Now(clock) - time, MaxWriteProbeAge)
            : NotObserved.Failed(
                $"{name} has not passed its write probe",
                "If this lasts, look for errors in its log."
            );
    }

    private Task RunDueAsync(CheckContext context, bool isRead)
    {
        // A login to another member would compete with a switchover, and its result would be outdated at once.
        var situation = DescribeSituation(context);
        return Task.WhenAll(
            from check in _checks
            where !(context.Status.HasProcedure && check.Schedule.IsRare && check.HasResult)
            select check.RunIfDueAsync(context, situation, isRead)
        );
    }

    /// <summary>Attributes the fault of a service on another member's host to that member, not to this one.</summary>
    private static Finding Attribute(Finding finding, CheckContext context)
    {
        var own = finding.From(context.Status.Name);
        if (finding.Host is not { } host)
        {
            return own;
        }

        var members = context.KnownMembers.Where(member => SqlAddress.FromConnUrl(member.ConnUrl)?.Host == host);
        var owner = members.ToList() is [var only] ? only.Name.Value : null;
        return own.Member is null
            ? own with
            {
                Peer = owner ?? host,
            }
            : own with
            {
                Member = owner ?? own.Member,
                Peer = own.Peer ?? own.Member,
            };
    }
}
