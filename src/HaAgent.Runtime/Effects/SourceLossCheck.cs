using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Effects;

/// <summary>
/// Decides whether promoting a standby cluster could lose commits made on its source, the cluster that it replicates
/// from.
/// </summary>
/// <remarks>
/// It is not enough that the local server has caught up with a standby in the source cluster, because the source's
/// primary may still be running and merely idle. Only a shutdown checkpoint at the end of the local WAL shows that this
/// primary has stopped.
/// </remarks>
internal static class SourceLossCheck
{
    /// <summary>Describes why commits could be lost.</summary>
    /// <param name="ignoresUnreachableHosts">
    /// Whether to assume that no unreachable host is a primary. A response from a standby of the source does not show
    /// that, because the standby may be cut off too.
    /// </param>
    /// <returns>Text for the operator; null if the local server has every commit.</returns>
    public static string? DescribePossibleLoss(SourceSurvey survey, bool ignoresUnreachableHosts)
    {
        if (FindHost(survey, RemoteServerState.Primary) is { } primary)
        {
            var position = DescribePosition(primary, survey.Received);
            return $"the source {primary.Address.Name} still accepts writes ({position})";
        }

        if (!survey.Received.IsKnown)
        {
            return "the local server did not report its WAL position";
        }

        if (FindStandbyAhead(survey) is { } ahead)
        {
            var position = DescribePosition(ahead, survey.Received);
            return $"the source {ahead.Address.Name} has WAL that has not arrived ({position})";
        }

        if (FindPossiblePrimary(survey, ignoresUnreachableHosts) is { } host)
        {
            return $"the source {host.Address.Name} cannot be queried, so a loss cannot be ruled out ({host.Error})";
        }

        return survey.EndsWithShutdown ? null : DescribeMissingShutdown(survey);
    }

    /// <summary>
    /// Returns the source's standby with the most WAL; null unless that standby is ahead of the local server.
    /// </summary>
    public static SourceHost? FindStandbyAhead(SourceSurvey survey) =>
        survey
            .Hosts.Where(host => host.State == RemoteServerState.Standby && host.Position > survey.Received)
            .MaxBy(host => host.Position);

    public static SourceHost? FindHost(SourceSurvey survey, RemoteServerState state) =>
        survey.Hosts.FirstOrDefault(host => host.State == state);

    /// <summary>
    /// Returns a host that cannot be queried and so may be running as primary, even if the local WAL ends with a
    /// shutdown checkpoint. Returns null if there is no such host.
    /// </summary>
    private static SourceHost? FindPossiblePrimary(SourceSurvey survey, bool ignoresUnreachableHosts) =>
        FindHost(survey, RemoteServerState.Rejected)
        ?? (ignoresUnreachableHosts ? null : FindHost(survey, RemoteServerState.Unreachable));

    private static string DescribeMissingShutdown(SourceSurvey survey)
    {
        var evidence = $"the WAL received up to {survey.Received} does not end with a clean shutdown";
        if (FindHost(survey, RemoteServerState.Standby) is { } standby)
        {
            return $"the source {standby.Address.Name} is a standby whose primary may have more commits: {evidence}";
        }

        return survey.Hosts is [var host, ..]
            ? $"the source {host.Address.Name} is unreachable, so a loss cannot be ruled out: {evidence}"
            : $"standby_cluster has no host to query, so a loss cannot be ruled out: {evidence}";
    }

    private static string DescribePosition(SourceHost host, Lsn received)
    {
        if (!received.IsKnown || host.Position <= received)
        {
            return $"it is at {host.Position}";
        }

        var bytes = host.Position.AheadOf(received).Value;
        return $"it is at {host.Position}, {bytes} bytes ahead of {received}";
    }
}
