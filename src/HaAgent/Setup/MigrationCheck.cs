using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Core.State.Election;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Platform.Linux;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Setup;

/// <summary>
/// Finds the differences in docs/from-patroni/differences.md that affect this configuration and this cluster.
/// </summary>
/// <param name="members">The members in the DCS; empty if they are unknown.</param>
internal sealed class MigrationCheck(
    LocalConfiguration local,
    JsonObject dynamic,
    HaSettings settings,
    ImmutableArray<Member> members
)
{
    private static readonly TimeSpan MemberTimeout = TimeSpan.FromSeconds(5);

    public bool HasPatroniMember => members.Any(member => !member.RunsHaAgent);

    /// <summary>Returns the warnings. Once all members run HaAgent, only the connections to them are checked.</summary>
    public async Task<List<string>> GetWarningsAsync(TimeProvider clock, CancellationToken cancellationToken)
    {
        var warnings = new List<string>();
        try
        {
            var differences = members.IsEmpty || HasPatroniMember ? ListDifferences() : [];
            warnings.AddRange(differences.Where(entry => entry.Applies).Select(entry => entry.Warning));
            warnings.AddRange(await CheckMembersAsync(CtlOptions.Read(local.Root), clock, cancellationToken));
        }
        catch (ConfigurationException)
        {
            // An earlier stage reports the invalid setting.
        }

        return warnings;
    }

    private (bool Applies, string Warning)[] ListDifferences() =>
        [
            (
                settings is { ShortTiming: not null, Profile.Timing: null },
                "ttl, retry_timeout: Patroni raises values below 20 and 3. They take effect once all members run HaAgent, and a shorter DCS outage then demotes the primary."
            ),
            (
                HasCallbacks() && local.GetNode("haagent.script_timeout") is null,
                "postgresql.callbacks: unlike in Patroni, a callback waits for the previous one, and is killed after 60 s. Set haagent.script_timeout to the time that yours need."
            ),
            (
                HasCallbacks() && HasPostmasterNetworkCapabilities(),
                "postgresql.callbacks: the running server has inherited CAP_NET_ADMIN or CAP_NET_RAW. Under HaAgent, scripts do not inherit them. Use sudo, or haagent.floating_ip."
            ),
            (
                !settings.Commands.BeforeStop.IsEmpty,
                "postgresql.before_stop: unlike in Patroni, it is killed after haagent.script_timeout, and does not run when the primary is fenced."
            ),
            (
                !settings.Commands.PrePromote.IsEmpty && settings.IsPrimaryStartTimeoutSet,
                "postgresql.pre_promote: unlike in Patroni, it fails if it takes longer than primary_start_timeout, or than pg_ctl_timeout if that is 0."
            ),
            (
                HasPgCtlWrapper(),
                "postgresql.bin_name.pg_ctl: unlike in Patroni, it also runs for a stop, and has a time limit. See docs/configure/scripts.md."
            ),
            (
                HasRecoveryTargetWithoutAction(),
                "bootstrap.method: its recovery_conf has no recovery_target_action. HaAgent promotes at the target, where Patroni pauses. Set promote or pause."
            ),
            (
                local.GetText("postgresql.pgpass") is { } file
                    && File.Exists(file)
                    && new FileInfo(file).LinkTarget is not null,
                "postgresql.pgpass: is a symbolic link. Patroni writes to its target, but HaAgent replaces the link. Specify the target."
            ),
            (
                HasPatroniMember && settings.Standby is not null,
                "standby_cluster: unlike patronictl, haagentctl promote-cluster needs --accept-data-loss if commits may be missing. Check your disaster recovery scripts."
            ),
            (
                HasPatroniMember && RefusesRemoteCommands(),
                "restapi: is not protected. Unlike Patroni, HaAgent then refuses changes from hosts that are no members, accepts those of commands, pg_hba and standby_cluster only from its own host, and masks secrets in /config. Set restapi.authentication."
            ),
        ];

    private bool HasCallbacks() =>
        Enum.GetValues<CallbackKind>().Any(kind => !settings.Commands.GetCallback(kind).IsEmpty);

    private bool HasPgCtlWrapper() =>
        EffectivePostgresql.Merge(dynamic, local.GetSection("postgresql"))["bin_name"] is JsonObject names
        && ValueParsers.GetText(names["pg_ctl"]) is not (null or "" or "pg_ctl");

    private bool HasRecoveryTargetWithoutAction() =>
        BootstrapMethod.Read(local.GetSection("bootstrap")) is { RecoveryConf: var recovery }
        && recovery["recovery_target_action"] is null
        && recovery.Any(pair =>
            pair.Key.StartsWith("recovery_target", StringComparison.Ordinal) && pair.Key != "recovery_target_timeline"
        );

    private bool RefusesRemoteCommands() =>
        RestApiOptions.Read(local.Root) is { IsProtected: false, Commands.AllowsUnauthenticated: false };

    /// <summary>The validation runs outside of the service, but the postmaster shows what its children get.</summary>
    private bool HasPostmasterNetworkCapabilities()
    {
        var pidFile = OptionalRead.Text(Path.Join(local.GetText("postgresql.data_dir"), "postmaster.pid"));
        return int.TryParse(pidFile?.Split('\n')[0], provider: null, out var pid)
            && OptionalRead.Run(() => NetworkCapabilities.AreAmbientIn(pid));
    }

    private async Task<IEnumerable<string>> CheckMembersAsync(
        CtlOptions ctl,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        ImmutableArray<PeerAddress> peers =
        [
            .. from member in members
            where member.Name != local.Name && Uri.IsWellFormedUriString(member.ApiUrl, UriKind.Absolute)
            select new PeerAddress(member.Name, member.ApiUrl!),
        ];
        using var client = new HttpPeerClient(clock, NullLoggerFactory.Instance, ctl, MemberTimeout);
        var readings = await client.PollAsync(peers, MemberTimeout, cancellationToken);
        var unverified = readings
            .Where(reading => reading.Response is PeerResponse.Unreachable { Failure: PeerFailure.TlsFailed })
            .Select(reading =>
                $"{ctl.CaSetting}: TLS with the member {reading.Name} fails, which delays elections and defeats failsafe mode. Unlike Patroni, HaAgent verifies members whenever a CA is set. Check ctl.cacert and ctl.certfile."
            );
        var withoutTls = peers
            .Where(peer => ctl.Authentication is not null && !ctl.MaySendCredentialsTo(new Uri(peer.ApiUrl)))
            .Select(peer =>
                $"restapi.certfile: the member {peer.Name} has no TLS, so it gets no password, which defeats failsafe mode. Turn on TLS there, or set ctl.insecure."
            );
        return unverified.Concat(withoutTls);
    }
}
