using System.Diagnostics;

namespace HaAgent.Testing.Processes;

/// <summary>Creates executable files with mode 0700.</summary>
/// <remarks>
/// A child process writes each file. If the test process opened it, a child that a parallel test has just forked could
/// inherit the descriptor. Executing the file would then fail with ETXTBSY.
/// </remarks>
public static class TestExecutable
{
    public static void Write(string path, string content) =>
        Run("/bin/sh", "-ec", "printf %s \"$1\" >\"$0\"; chmod 700 \"$0\"", path, content);

    public static void Copy(string source, string path) => Run("install", "-m", "700", source, path);

    private static void Run(string program, params string[] arguments)
    {
        using var process = Process.Start(program, arguments);
        process.WaitForExit();
        if (process.ExitCode != 0)
        {
            throw new IOException($"{program} {string.Join(' ', arguments)} exited with code {process.ExitCode}.");
        }
    }
}
