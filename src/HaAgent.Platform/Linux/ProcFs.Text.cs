using System.Globalization;
using System.Text;

namespace HaAgent.Platform.Linux;

// These methods allocate, so the lease guard must not call them while it monitors a deadline.
public static partial class ProcFs
{
    public static IEnumerable<int> EnumeratePids() =>
        from path in Directory.EnumerateDirectories("/proc")
        let name = Path.GetFileName(path)
        where name.All(char.IsAsciiDigit)
        select int.Parse(name, CultureInfo.InvariantCulture);

    /// <summary>Reads <c>/proc/PID/NAME</c>. It is empty if the process has exited or access is denied.</summary>
    public static string ReadText(int pid, string name) =>
        OptionalRead.Run(() => Encoding.UTF8.GetString(File.ReadAllBytes($"/proc/{pid}/{name}"))) ?? "";

    /// <summary>Reads a file that holds a list, such as <c>cmdline</c> or <c>environ</c>.</summary>
    public static string[] ReadList(int pid, string name, char separator = '\0') =>
        ReadText(pid, name).Split(separator, StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Returns the value in the line <c>FIELD: value</c> of a file such as <c>status</c>, or null.</summary>
    public static string? ReadField(int pid, string name, string field)
    {
        var line = Array.Find(ReadList(pid, name, '\n'), line =>
            line.StartsWith(field + ':', StringComparison.Ordinal)
        );
        return line?[(field.Length + 1)..].Trim();
    }

    /// <summary>Returns the children of the main thread, which is much cheaper than a scan of all processes.</summary>
    public static List<int> ListChildren(int pid) =>
        [.. ReadList(pid, $"task/{pid}/children", ' ').Select(child => int.Parse(child, CultureInfo.InvariantCulture))];

    /// <summary>Returns the UUID that the kernel has generated for this boot.</summary>
    public static string ReadBootId() => File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();
}
