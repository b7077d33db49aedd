using HaAgent.Model.Findings;
using HaAgent.Model.Formats;

namespace HaAgent.Dcs.Contracts;

/// <summary>Judges a survey of the DCS.</summary>
/// <param name="name">The product name of the DCS.</param>
public sealed class DcsFindings(string name, DcsSurvey survey)
{
    private const double MaxQuotaUsage = 0.8;

    private readonly string _command = survey.Command;

    /// <remarks>A client without a quorum may be the one that is cut off, so it reports only on itself.</remarks>
    public IEnumerable<Finding> Find(DateTimeOffset now) =>
        [
            CheckAvailability(),
            .. survey.Availability == DcsAvailability.Available ? CheckServers().Concat(CheckProtection()) : [],
            .. CheckStorage(),
            .. survey.Certificates.SelectMany(certificate =>
                CertificateValidity.Check($"of {name} at {certificate.Address}", certificate.Expiry, now, _command)
            ),
        ];

    private Finding CheckAvailability() =>
        survey.Availability switch
        {
            DcsAvailability.Unreachable => ConnectionFailure.Report(
                FindingCatalog.DcsConnection,
                $"no {name} server can be reached",
                evidence: null,
                survey.Error,
                _command
            ),
            DcsAvailability.NoQuorum => FindingCatalog
                .DcsNoQuorum.Warning(
                    $"the {name} servers that can be reached have no quorum",
                    DescribeFailedServers(),
                    $"Start or reconnect a majority of the {name} servers. If they are lost, see docs/operate/lost-quorum.md.",
                    _command
                )
                .WithDetail(survey.Error),
            DcsAvailability.Denied => FindingCatalog
                .DcsDenied.Warning(
                    $"{name} rejects the credentials, or denies access to the keys",
                    $"Correct the credentials in the configuration file, or their permissions in {name}.",
                    AdviceCommands.ShowAgentLog()
                )
                .WithDetail(survey.Error),
            _ => FindingCatalog.DcsNoQuorum.Ok($"{name} has a quorum") with
            {
                Evidence = survey.Servers.Any(server => server.IsHealthy is null)
                    ? $"the state of a server is unknown: {survey.Error}"
                    : null,
            },
        };

    private string? DescribeFailedServers() =>
        survey.Servers.RemoveAll(server => server.IsHealthy != false) is [_, ..] failed
            ? $"{failed.Length} of {survey.Servers.Length} are unavailable: {ListAddresses(failed)}"
            : null;

    private IEnumerable<Finding> CheckServers()
    {
        if (DescribeFailedServers() is { } failed)
        {
            yield return FindingCatalog.DcsServerDown.Warning(
                $"a server of {name} is down or unreachable",
                failed,
                "Start or reconnect it before another one fails.",
                _command
            ) with
            {
                Host = survey.Servers.Where(server => server.IsHealthy == false).ToList() is [var only]
                    ? ValueParsers.ParseHostAndPort(only.Address, defaultPort: 0)?.Host
                    : null,
            };
        }

        if (survey.Servers.Length is 1 or 2)
        {
            yield return FindingCatalog.DcsNoRedundancy.Warning(
                $"{name} has fewer than three servers, so it tolerates no failure",
                ListAddresses(survey.Servers),
                $"Run three or five {name} servers.",
                _command
            );
        }

        foreach (var servers in survey.Servers.GroupBy(server => server.Version))
        {
            if (servers.First().Advisory is { } advisory)
            {
                yield return FindingCatalog.DcsVersion.Create(
                    advisory.IsCritical ? Severity.Critical : Severity.Warning,
                    $"the version of {name} has a known defect",
                    ListAddresses(servers),
                    $"Upgrade {name} to {advisory.FixedIn} or later.",
                    _command
                ) with
                {
                    Detail = $"{servers.Key} {advisory.Defect}",
                };
            }
        }
    }

    private IEnumerable<Finding> CheckStorage()
    {
        if (survey.Split is { } split)
        {
            yield return FindingCatalog.DcsSplit.Critical(
                $"the addresses of {name} lead to separate clusters, each of which can have a primary",
                split,
                $"Keep the {name} that has the leader key. Join the other servers to it, or remove their addresses.",
                _command
            );
        }

        foreach (var alarm in survey.Alarms)
        {
            yield return FindingCatalog.DcsAlarm.Critical(
                $"{name} has the alarm {alarm}, and refuses writes",
                alarm == "NOSPACE" ? "its database has reached its quota" : null,
                "Remove the cause (for NOSPACE, compact and defragment), then run etcdctl alarm disarm.",
                _command
            );
        }

        if (survey.QuotaUsage > MaxQuotaUsage)
        {
            yield return FindingCatalog.DcsQuota.Warning(
                $"the database of {name} is close to its quota",
                $"{(int)(survey.QuotaUsage * 100)}% is used",
                "Compact and defragment it, and turn on automatic compaction.",
                _command
            );
        }
    }

    private IEnumerable<Finding> CheckProtection()
    {
        if (survey.IsOpen)
        {
            yield return FindingCatalog.DcsOpen.Warning(
                $"{name} accepts writes without credentials",
                $"Turn on access control in {name}. A client that can write there controls the cluster.",
                _command
            );
        }

        if (survey.IsUnencrypted)
        {
            yield return FindingCatalog.DcsNoTls.Warning(
                $"the connections to {name} do not use TLS",
                $"Give {name} a certificate, and turn on TLS in the members' configuration files.",
                _command
            );
        }
    }

    private static string ListAddresses(IEnumerable<DcsServerState> servers) =>
        string.Join(", ", servers.Select(server => server.Address));
}
