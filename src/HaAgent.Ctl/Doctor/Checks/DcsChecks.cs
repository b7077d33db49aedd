using HaAgent.Ctl.Doctor.Gathering;
using HaAgent.Dcs.Contracts;
using HaAgent.Model.Doctor;
using static HaAgent.Ctl.Doctor.Checks.CheckSteps;

namespace HaAgent.Ctl.Doctor.Checks;

/// <summary>Checks the quorum, the latency and the version of the DCS.</summary>
internal static class DcsChecks
{
    private const string AccessAdvice = "Check the DCS settings and permissions in the configuration of haagentctl.";

    // The fractions of the renewal margin that one request may take. The margin must leave time for several attempts.
    private const double WarningFraction = 0.1;
    private const double CriticalFraction = 0.25;

    public static IEnumerable<Finding> CheckQuorum(ClusterEvidence evidence)
    {
        var (name, dcs) = (evidence.DcsName, evidence.Dcs);
        yield return dcs.Availability switch
        {
            DcsAvailability.Unreachable => Finding.Critical(
                $"{name} is unreachable from this host: {dcs.Error}",
                $"Check that {name} is running, and check the network and the DCS settings."
            ),
            DcsAvailability.NoQuorum => Finding.Critical(
                $"{name} has no quorum: {dcs.Error}",
                $"Start or reconnect a majority of the {name} servers. No failover is possible until then."
            ),
            DcsAvailability.Denied => Finding.Unknown($"{name} denies access: {dcs.Error}", AccessAdvice),
            _ => CheckServers(name, dcs),
        };
        foreach (var alarm in dcs.Alarms)
        {
            yield return Finding.Critical(
                $"{name} has the alarm {alarm}, and refuses writes",
                "Remove the cause (for NOSPACE, compact and defragment), then run etcdctl alarm disarm."
            );
        }
    }

    public static IEnumerable<Finding> CheckLatency(ClusterEvidence evidence) =>
        evidence.ForEachNode(reply => [CheckLatency(evidence.DcsName, reply.Node.Dcs), .. CheckDns(reply.Node.Dcs)]);

    private static IEnumerable<Finding> CheckDns(DcsLatency latency) =>
        (latency.DnsProblems ?? []).Select(problem =>
            Finding.Warning(problem, "Check the host name and the name servers in /etc/resolv.conf.")
        );

    public static IEnumerable<Finding> CheckVersion(ClusterEvidence evidence)
    {
        var (name, dcs) = (evidence.DcsName, evidence.Dcs);
        if (dcs.Servers.IsEmpty)
        {
            return [Finding.Unknown($"the {name} servers are unknown: {dcs.Error}", AccessAdvice)];
        }

        return dcs
            .Servers.GroupBy(server => (server.Version, server.Advisory))
            .Select(group =>
                group.Key switch
                {
                    (null, _) => Finding.Unknown(
                        $"the version of {name} at {ListAddresses(group)} is unknown",
                        "See the check dcs_quorum, and check the permissions of haagentctl in the DCS."
                    ),
                    (var version, { } advisory) => Finding.Problem(
                        advisory.IsCritical,
                        $"{name} {version} at {ListAddresses(group)} {advisory.Defect}",
                        $"Upgrade {name} to {advisory.FixedIn} or later."
                    ),
                    var (version, _) => Finding.Ok($"no advisory is known for {name} {version}"),
                }
            );
    }

    private static Finding CheckServers(string name, DcsSurvey dcs)
    {
        var count = dcs.Servers.Length;
        var failed = dcs.Servers.Where(server => server.IsHealthy == false).ToList();
        var tolerated = (count - 1) / 2;
        if (failed.Count > 0)
        {
            return Finding.Warning(
                $"{name} has a quorum, but {failed.Count} of {count} servers are down or unreachable: {ListAddresses(failed)}",
                "Start or reconnect these servers before another one fails."
            );
        }

        if (count > 0 && tolerated == 0)
        {
            return Finding.SetupWarning(
                $"{name} has only {(count == 1 ? "1 server" : "2 servers")}, so it tolerates no failure",
                $"Run three or five {name} servers."
            );
        }

        return count == 0 || dcs.Servers.Any(server => server.IsHealthy is null)
            ? Finding.Unknown($"{name} has a quorum, but the state of a server is unknown: {dcs.Error}", AccessAdvice)
            : Finding.Ok($"all {count} {name} servers are healthy, and {tolerated} may fail");
    }

    private static Finding CheckLatency(string name, DcsLatency latency)
    {
        if (latency.Seconds is not { } seconds)
        {
            return Finding.Critical(
                $"the agent cannot read from {name}: {latency.Error}",
                $"Check {name}, and the network and the DCS settings of this member."
            );
        }

        var margin = latency.RenewalMarginSeconds;
        var message =
            $"a read takes {FormatSeconds(seconds)}; with ttl {FormatSeconds(latency.TtlSeconds)}, a primary is fenced after a delay of {FormatSeconds(margin)}";
        return seconds <= margin * WarningFraction
            ? Finding.Ok(message)
            : Finding.Problem(
                seconds > margin * CriticalFraction,
                message,
                $"Check the network and the load of {name}, or raise ttl."
            );
    }

    private static string ListAddresses(IEnumerable<DcsServerState> servers) =>
        string.Join(", ", servers.Select(server => server.Address));
}
