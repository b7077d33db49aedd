using HaAgent.Dcs.Settings;
using HaAgent.Model.Settings;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Network;

namespace HaAgent.Dcs.Etcd.Options;

/// <summary>The file that <c>hosts_file</c> names. Its methods perform blocking I/O.</summary>
/// <param name="scheme">The value of <c>protocol</c>; null for plain HTTP.</param>
/// <param name="hosts">The endpoints from <c>hosts</c>; empty if that is not set.</param>
internal sealed class EtcdHostsFile(SettingFile file, string? scheme, int defaultPort, Uri[] hosts)
{
    private const UnixFileMode ReadableByAll =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    public string Path => file.Path;

    /// <summary>Returns the endpoints from <c>hosts</c>, followed by those in the file.</summary>
    /// <exception cref="ConfigurationException">The file is unusable, and <c>hosts</c> is not set.</exception>
    public Uri[] ReadEndpoints() => [.. hosts.Union(hosts.Length > 0 ? ReadOrEmpty() : Read())];

    /// <summary>Replaces the addresses in the file, unless it is meant for another etcd.</summary>
    /// <param name="members">The client URLs of etcd's members. Those with another scheme are skipped.</param>
    /// <param name="responder">The addresses of the member that has returned the list.</param>
    /// <returns>The new result of <see cref="ReadEndpoints"/>; null if the file was left alone.</returns>
    /// <exception cref="IOException">The file could not be written.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not write to the file's directory.</exception>
    public Uri[]? Update(Uri[] members, Uri[] responder)
    {
        var wanted = members.Where(url => url.Scheme == (scheme ?? Uri.UriSchemeHttp)).Distinct().ToArray();
        var listed = ReadOrEmpty();

        // A recovery lists only the new etcd here, possibly while this agent is still connected to the old one.
        var isForOtherEtcd = listed.Length > 0 && !hosts.Concat(listed).Intersect(responder).Any();
        if (isForOtherEtcd || wanted.Length == 0 || wanted.SequenceEqual(listed))
        {
            return null;
        }

        AtomicFile.Write(Path, string.Concat(wanted.Select(url => $"{url.Host}:{url.Port}\n")), ReadableByAll);
        return [.. hosts.Union(wanted)];
    }

    private Uri[] ReadOrEmpty()
    {
        try
        {
            return Read();
        }
        catch (ConfigurationException)
        {
            // The agent replaces an unusable file after its next member list.
            return [];
        }
    }

    private Uri[] Read()
    {
        var urls = new List<Uri>();
        foreach (var (index, line) in ReadLines().Index())
        {
            var address = line.Split('#')[0].Trim();
            if (address.Length == 0)
            {
                continue;
            }

            if (!DcsSchema.IsAddress(address))
            {
                throw file.CreateError(
                    $"has an invalid address in line {index + 1}. Write one host:port on each line, with an IPv6 address in brackets."
                );
            }

            urls.Add(DcsSchema.ToUrl(scheme, address, defaultPort).Uri);
        }

        return urls.Count > 0 ? [.. urls] : throw file.CreateError("lists no address. Write at least one host:port.");
    }

    private string[] ReadLines()
    {
        try
        {
            return File.ReadAllLines(Path);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            throw file.CreateError("does not exist. Create it with one host:port on each line.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw file.CreateError($"cannot be read: {e.Message}");
        }
    }
}
