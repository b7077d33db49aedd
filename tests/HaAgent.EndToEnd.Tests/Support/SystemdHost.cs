using System.Globalization;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>A container in which systemd is PID 1, started by systemd-nspawn.</summary>
internal sealed class SystemdHost : IAsyncDisposable
{
    // Without systemd on the machine, systemd-nspawn uses the control group in which it was started.
    // HAAGENT_TEST_RUN lets build.sh find the container after an interruption, because it outlives systemd-nspawn.
    private const string Boot = """
        unit=()
        if [[ ! -d /run/systemd/system ]]; then
          unit=(--keep-unit)
          for hierarchy in /sys/fs/cgroup{,/systemd,/unified}; do
            [[ -e $hierarchy/cgroup.procs ]] && mkdir "$hierarchy/$1" && echo $$ >"$hierarchy/$1/cgroup.procs"
          done
        fi
        SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 SYSTEMD_NSPAWN_LOCK=0 exec systemd-nspawn --boot --machine "$1" \
          --setenv="HAAGENT_TEST_RUN=${HAAGENT_TEST_RUN:-}" \
          --register=no "${unit[@]}" --console=read-only --link-journal=no --resolv-conf=off --timezone=off "${@:2}"
        """;

    private const string RemoveControlGroups = """
        for group in /sys/fs/cgroup{,/systemd,/unified}/"$1"; do
          [[ ! -d $group ]] || find "$group" -depth -type d -delete
        done
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private readonly string _name = $"haagent-{Guid.NewGuid():N}"[..16];
    private readonly TempDirectory _directory = TempDirectory.Create("nspawn");
    private ChildProcess? _nspawn;
    private int _initPid;

    /// <summary>Boots the system. This requires root.</summary>
    /// <param name="options">The options of systemd-nspawn that select the file system and the network.</param>
    /// <param name="wrapper">A command prefix that prepares the file system, and then executes its arguments.</param>
    /// <param name="logFile">The file to which the console is appended. The default is a temporary file.</param>
    public async Task StartAsync(
        IReadOnlyList<string> options,
        IReadOnlyList<string>? wrapper = null,
        string? logFile = null
    )
    {
        _nspawn = ChildProcess.Start(
            new ChildProcessSpec("bash", ["-c", Boot, "bash", _name, .. options])
            {
                LogFile = logFile ?? _directory.GetFilePath("nspawn.log"),
                Wrapper = wrapper ?? [],
                Unprivileged = false,
            }
        );
        await Eventually.HoldsAsync("systemd is running", Timeout, () =>
        {
            Assert.False(_nspawn.HasExited, _nspawn.ReadOutputTail());
            _initPid = LinuxProcesses.GetAll().FirstOrDefault(IsInit)?.Pid ?? 0;
            return _initPid != 0;
        });
        await WaitUntilAsync("systemctl is-active multi-user.target");
    }

    /// <summary>Returns the path by which the machine reaches a file of this system.</summary>
    public string GetPath(string path) => $"/proc/{_initPid}/root{path}";

    /// <summary>Runs a bash script as root, and returns its trimmed output.</summary>
    /// <exception cref="InvalidOperationException">A command has failed. The message has the journal.</exception>
    public async Task<string> RunAsync(string script, TimeSpan? timeout = null)
    {
        var result = await TryRunAsync(script, timeout);
        return result.ExitCode == 0
            ? result.Out.Trim()
            : throw new InvalidOperationException(await DescribeFailureAsync(result));
    }

    /// <summary>Repeats a bash script until it succeeds.</summary>
    /// <exception cref="InvalidOperationException">The script has not succeeded in time.</exception>
    public async Task WaitUntilAsync(string script)
    {
        try
        {
            await Eventually.HoldsAsync(script, Timeout, async () => (await TryRunAsync(script)).ExitCode == 0);
        }
        catch (TimeoutException e)
        {
            throw new InvalidOperationException(await DescribeFailureAsync(await TryRunAsync(script)), e);
        }
    }

    /// <summary>Kills all processes at once, as a power failure does.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_nspawn is not null)
        {
            // The death of PID 1 kills all other processes, and systemd-nspawn then cleans up.
            if (_initPid != 0 && LinuxProcesses.Send(_initPid, Signal.Kill))
            {
                await _nspawn.WaitForExitAsync(Timeout);
            }

            await _nspawn.DisposeAsync();
            (
                await CommandRunner.RunAsync("bash", ["-ec", RemoveControlGroups, "bash", _name], Timeout)
            ).EnsureSuccess();
        }

        _directory.Dispose();
    }

    private bool IsInit(LinuxProcess process) =>
        process.ParentPid == _nspawn!.Pid && process.Arguments is [var program, ..] && IsSystemd(program);

    private static bool IsSystemd(string program) => Path.GetFileName(program) is "systemd" or "init";

    private async Task<string> DescribeFailureAsync(CommandResult result)
    {
        var journal = await TryRunAsync("journalctl --no-pager --lines 80 --unit 'haagent*' --unit 'patroni*'");
        return $"Exit code {result.ExitCode}.\n{result.Out}\n{result.Err}\n{journal.Out}";
    }

    private Task<CommandResult> TryRunAsync(string script, TimeSpan? timeout = null)
    {
        string[] enter = ["--target", _initPid.ToString(CultureInfo.InvariantCulture), "--all"];
        string[] environment = ["env", "-i", "PATH=/usr/local/bin:/usr/sbin:/usr/bin", "HOME=/root"];
        return CommandRunner.RunAsync(
            "nsenter",
            [.. enter, .. environment, "bash", "-euxc", script],
            timeout ?? Timeout
        );
    }
}
