using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Findings;

/// <summary>Builds the commands that findings print, quoted for a shell. A test parses each of them.</summary>
/// <remarks>The commands are those of a host with systemd. <see cref="AdvicePlatform"/> adapts them.</remarks>
/// <param name="member">The member to which the commands apply.</param>
public sealed class AdviceCommands(string scope, NodeName member)
{
    /// <summary>
    /// Precedes SQL that relies on implicit casts. Another user's function or operator could otherwise be the
    /// better match, and would run as the superuser.
    /// </summary>
    public const string SafeSearchPath = "SET search_path = pg_catalog;";

    public static string ShowAgentLog() => "journalctl -u haagent -n 100";

    public static string ShowAgentStatus() => "systemctl status haagent";

    public static string ListClusters() => "haagentctl clusters";

    public static string StartAgent() => "systemctl start haagent";

    public static string Promote(string pgCtl, string dataDirectory) =>
        $"{ShellArguments.Quote(pgCtl)} promote -D {ShellArguments.Quote(dataDirectory)}";

    /// <summary>Starts a unit of systemd.</summary>
    public static string StartUnit(string unit) => $"systemctl start {ShellArguments.Quote(unit)}";

    /// <param name="signal">The name of the signal, without <c>SIG</c>.</param>
    /// <param name="pids">The process IDs, separated by spaces.</param>
    public static string Signal(string signal, string pids) => Join(["kill", "-s", signal, .. pids.Split(' ')]);

    public static string SynchronizeClock() => "timedatectl set-ntp true";

    public static string ShowPoolerStatus() => "systemctl status pgbouncer haagent-pgbouncer";

    /// <summary>Sends the signal for <c>RESUME</c>, which needs no connection.</summary>
    public static string ResumePooler() => "systemctl kill -s USR2 pgbouncer";

    /// <param name="commands">Commands of PgBouncer's admin console, one per line, with their names quoted.</param>
    /// <param name="database">The console's name, or a connection string with that name.</param>
    public static string RunInPooler(string host, int port, string user, string commands, string database) =>
        $"psql -h {ShellArguments.Quote(host)} -p {port} -U {ShellArguments.Quote(user)} "
        + string.Concat(commands.Split('\n').Select(command => $"-c {ShellArguments.Quote(command)} "))
        + ShellArguments.Quote(database);

    /// <param name="socket">The path or the <c>HOST:PORT</c> of an admin socket.</param>
    public static string RunInHaProxy(string socket, string command) =>
        $"echo {ShellArguments.Quote(command)} | socat stdio "
        + ShellArguments.Quote(socket.StartsWith('/') ? socket : $"TCP:{socket}");

    public static string RestartAgentAndServer() => "systemctl restart haagent";

    public static string ShowIpAddresses() => "ip address show";

    /// <summary>Returns whether a command works only on a host with systemd.</summary>
    public static bool NeedsSystemd(string? command) =>
        command?.Split(' ')[0] is "systemctl" or "journalctl" or "timedatectl";

    /// <summary>Returns the equivalent of a command for a member's host.</summary>
    /// <param name="kubernetesNamespace">Empty for the namespace of the operator's context.</param>
    /// <param name="pod">Null if the command concerns no particular member.</param>
    public static string ToKubectl(string? hostCommand, string kubernetesNamespace, string? pod)
    {
        var kubectl =
            kubernetesNamespace.Length == 0 ? "kubectl" : $"kubectl -n {ShellArguments.Quote(kubernetesNamespace)}";
        string?[] forOtherPods = [ShowPoolerStatus(), StartUnit("pgbouncer"), StartUnit("haproxy")];
        if (pod is null || forOtherPods.Contains(hostCommand))
        {
            return $"{kubectl} get pods -o wide";
        }

        var name = ShellArguments.Quote(pod);
        return hostCommand switch
        {
            _ when hostCommand == ShowAgentLog() => $"{kubectl} logs --tail=100 {name}",
            _ when hostCommand == RestartAgentAndServer() => $"{kubectl} delete pod {name}",
            _ when NeedsSystemd(hostCommand) => $"{kubectl} describe pod {name}",
            _ => $"{kubectl} exec -it {name} -- {hostCommand}",
        };
    }

    public string Events() => Ctl("events");

    public string Why() => member.IsNone ? Ctl("why") : Ctl("why", member.Value);

    public string List() => Ctl("list");

    public string ShowVersions() => Ctl("version");

    public string Resume() => Ctl("resume");

    public string Reload() => Ctl("reload", member.Value);

    public string Rollout() => Ctl("rollout");

    public string ResumeOperation() => Ctl("operation resume");

    public string CreateBackup() => Ctl("backup create");

    public string ListBackups() => Ctl("backup list");

    public string VerifyBackup() => Ctl("backup verify");

    public string Restart() => Ctl("restart", member.Value);

    public string RestartPending(bool onLeader) =>
        Ctl("restart", "--pending", "--role", onLeader ? "leader" : "replica");

    public string Reinit(bool fromLeader) =>
        fromLeader ? Ctl("reinit", member.Value, "--from-leader") : Ctl("reinit", member.Value);

    public string AllowWalLoss() => Ctl("allow-wal-loss", member.Value);

    public string Failover() => Ctl("failover", "--candidate", member.Value);

    public string AcknowledgeSlot(string slot) => Ctl("acknowledge-slot", slot);

    public string Forget() => Ctl("forget", member.Value);

    public string Switchover() => Ctl("switchover");

    public string FlushSwitchover() => Ctl("flush", "switchover");

    public string AbortOperation() => Ctl("operation abort");

    public string AbortBackup() => Ctl("operation abort", "--backup");

    public string EditConfig() => Ctl("edit-config");

    /// <param name="value">The YAML text of the value. <c>null</c> removes the setting.</param>
    public string SetSetting(string name, string value) => SetSettings([(name, value)]);

    /// <summary>Like <see cref="SetSetting"/>, for several settings in one change.</summary>
    public string SetSettings(IEnumerable<(string Name, string Value)> settings) =>
        Ctl("edit-config", [.. settings.SelectMany(setting => new[] { "-s", $"{setting.Name}={setting.Value}" })]);

    /// <summary>For a change that <c>edit-config</c> refuses without <c>--force</c>.</summary>
    public string ForceSetting(string name, string value) => Ctl("edit-config", "-s", $"{name}={value}", "--force");

    /// <inheritdoc cref="SetSetting"/>
    public string SetParameter(string name, string value) => Ctl("edit-config", "-p", $"{name}={value}");

    /// <summary>Removes a recovery parameter from both sections that can hold it.</summary>
    public string UnsetRecoveryParameter(string name) =>
        Ctl("edit-config", "-s", $"postgresql.recovery_conf.{name}=null", "-p", $"{name}=null");

    /// <param name="sql">A statement whose identifiers and literals are already quoted for SQL.</param>
    public string Query(string sql) => Ctl("query", "-m", member.Value, "-c", sql);

    /// <summary>Like <see cref="Query"/>, for a statement that works only in one database.</summary>
    public string QueryIn(string database, string sql) => Ctl("query", "-m", member.Value, "-c", sql, "-d", database);

    /// <summary>Returns whether a command is a <see cref="Query"/>, which logs in to this member's server.</summary>
    public bool IsQuery(string? command) =>
        command?.StartsWith(Ctl("query", "-m", member.Value, "-c"), StringComparison.Ordinal) == true;

    private string Ctl(string command, params string[] arguments) =>
        $"haagentctl {command} {Join([scope, .. arguments])}";

    private static string Join(string[] arguments) => string.Join(' ', arguments.Select(Quote));

    /// <summary>Keeps the literals of SQL readable, unless a shell would expand something in double quotes.</summary>
    private static string Quote(string argument) =>
        argument.Contains('\'', StringComparison.Ordinal) && !argument.Any(@"""$`\!".Contains)
            ? $"\"{argument}\""
            : ShellArguments.Quote(argument);
}
