using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Etcd;

/// <summary>Runs <c>etcdctl</c>.</summary>
public static class EtcdCtl
{
    /// <summary>Runs a command with the v3 API.</summary>
    /// <param name="endpoints">The <c>host:port</c> of the members, separated by commas.</param>
    /// <returns>The standard output.</returns>
    /// <exception cref="InvalidOperationException">The command failed. The message contains its output.</exception>
    public static async Task<string> RunAsync(string endpoints, params string[] arguments)
    {
        var result = await CommandRunner.RunAsync(
            InstalledPrograms.EtcdCtl,
            ["--endpoints", endpoints, .. arguments],
            TimeSpan.FromSeconds(60),
            environment: new Dictionary<string, string?> { ["ETCDCTL_API"] = "3" }
        );
        return result.EnsureSuccess().Out;
    }
}
