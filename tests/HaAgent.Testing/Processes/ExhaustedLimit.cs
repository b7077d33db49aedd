namespace HaAgent.Testing.Processes;

/// <summary>Lowers a soft resource limit of running processes below what they already use.</summary>
public sealed class ExhaustedLimit(string resource, int[] pids, string original)
{
    /// <summary>This is not 0, because poll(2) refuses to watch more descriptors than the limit.</summary>
    private const int DescriptorLimit = 3;

    public static Task<ExhaustedLimit> OfProcessesAsync(params int[] pids) => LowerAsync("--nproc", 1, pids);

    public static Task<ExhaustedLimit> OfDescriptorsAsync(int pid) => LowerAsync("--nofile", DescriptorLimit, [pid]);

    public Task RestoreAsync() => SetAsync(original);

    private static async Task<ExhaustedLimit> LowerAsync(string resource, int value, int[] pids)
    {
        var original = await RunAsync(pids[0], resource, "--output=SOFT", "--noheadings");
        var limit = new ExhaustedLimit(resource, pids, original);
        await limit.SetAsync($"{value}");
        return limit;
    }

    private async Task SetAsync(string value)
    {
        foreach (var pid in pids.Where(LinuxProcesses.IsAlive))
        {
            await RunAsync(pid, $"{resource}={value}:");
        }
    }

    private static async Task<string> RunAsync(int pid, params string[] options)
    {
        var timeout = TimeSpan.FromSeconds(30);
        var result = await CommandRunner.RunAsync("prlimit", [$"--pid={pid}", .. options], timeout, unprivileged: true);
        return result.EnsureSuccess().Out.Trim();
    }
}
