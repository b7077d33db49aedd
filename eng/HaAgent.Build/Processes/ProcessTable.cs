using System.Globalization;
using System.Runtime.InteropServices;

namespace HaAgent.Build.Processes;

/// <summary>Reads <c>/proc</c> and sends signals. The values of an exited or inaccessible process are empty.</summary>
internal static class ProcessTable
{
    private const int SigKill = 9;
    private const int SigTerm = 15;

    public static IEnumerable<int> GetIds() =>
        Directory
            .EnumerateDirectories("/proc")
            .Select(path => Path.GetFileName(path))
            .Where(name => name.All(char.IsAsciiDigit))
            .Select(name => int.Parse(name, CultureInfo.InvariantCulture));

    /// <summary>Returns the initial environment of a process, as <c>NAME=value</c> strings.</summary>
    public static string[] ReadEnvironment(int id) =>
        ReadOrEmpty(() => File.ReadAllText($"/proc/{id}/environ")).Split('\0');

    public static string ReadWorkingDirectory(int id) => ReadOrEmpty(() => new FileInfo($"/proc/{id}/cwd").LinkTarget);

    public static string Describe(int id) =>
        $"{id} {ReadOrEmpty(() => File.ReadAllText($"/proc/{id}/cmdline")).Replace('\0', ' ').Trim()}";

    public static void Terminate(int id) => _ = SendSignal(id, SigTerm);

    public static void Kill(int id) => _ = SendSignal(id, SigKill);

    private static string ReadOrEmpty(Func<string?> read)
    {
        try
        {
            return read() ?? "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int SendSignal(int id, int signal);
}
