namespace HaAgent.Platform.Linux;

/// <summary>Reads files for a caller that treats an unreadable file like a missing one. The methods block.</summary>
public static class OptionalRead
{
    /// <summary>Returns the content of a text file, or null if it is missing or unreadable.</summary>
    public static string? Text(string path) => Run(() => File.ReadAllText(path));

    /// <summary>Returns the result, or the default value after an I/O error or a denied access.</summary>
    public static T? Run<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return default;
        }
    }
}
