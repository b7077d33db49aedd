using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;

namespace HaAgent.Postgres.Configuration.Settings;

/// <summary>
/// Caches the last accepted dynamic configuration in the data directory, so that the agent can start with it while the
/// DCS is unavailable.
/// </summary>
/// <remarks>
/// The file name is the same as Patroni's, so that a node can switch between Patroni and HaAgent. All methods perform
/// blocking I/O.
/// </remarks>
public static class DynamicConfigurationCache
{
    private const string FileName = "patroni.dynamic.json";

    public static string GetPath(string dataDirectory) => Path.Combine(dataDirectory, FileName);

    /// <summary>Returns whether the file is known not to exist. An unreadable or damaged file is not absent.</summary>
    public static bool IsAbsent(string dataDirectory) =>
        OptionalRead.Run(() => !UnixFileSystem.Exists(GetPath(dataDirectory)));

    /// <summary>Reads the cached configuration.</summary>
    /// <returns>Null if the file is missing, unreadable, or not a JSON object.</returns>
    public static JsonObject? Read(string dataDirectory) =>
        OptionalRead.Text(GetPath(dataDirectory)) is { } text ? DynamicDocument.Parse(text) : null;

    /// <summary>Replaces the file atomically if its content differs.</summary>
    /// <returns>Null on success, otherwise an error message. The next configuration change retries the write.</returns>
    public static ErrorMessage? Write(string dataDirectory, JsonObject dynamicConfig)
    {
        var path = GetPath(dataDirectory);
        try
        {
            AtomicFile.WriteIfDifferent(
                path,
                JsonText.Compact(dynamicConfig),
                AtomicFile.GetDefaultMode(path, dataDirectory)
            );
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"Could not write {path}: {e.Message}";
        }
    }
}
