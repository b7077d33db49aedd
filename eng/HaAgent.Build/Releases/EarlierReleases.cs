using System.Net;
using HaAgent.Build.Common;
using HaAgent.Build.Packaging;

namespace HaAgent.Build.Releases;

/// <summary>Copies the published packages and charts into a new repository, so that they stay installable.</summary>
/// <param name="root">The directory of the new repository.</param>
internal sealed class EarlierReleases(string address, string root, CancellationToken cancellation)
{
    /// <summary>The directory of a repository that has a subdirectory for each version.</summary>
    public const string DirectoryName = "releases";

    /// <summary>Downloads and verifies the files. The new indexes must not vouch for a file that has changed.</summary>
    /// <exception cref="BuildException">The server is unavailable, or the key has not signed a file.</exception>
    public async Task DownloadAsync(SigningKey key)
    {
        if (!await TryDownloadAsync(Checksums.FileName))
        {
            // A server that has only lost its files must not cause the earlier releases to be dropped.
            throw new BuildException($"{address} has no {Checksums.FileName}. For the first release, pass --first.");
        }

        var list = Path.Join(root, Checksums.FileName);
        if (!await TryDownloadAsync($"{Checksums.FileName}.asc"))
        {
            throw new BuildException($"{address}/{Checksums.FileName} has no signature.");
        }

        await key.VerifyAsync(list);
        foreach (var (hash, name) in Checksums.Read(list).Where(entry => IsKept(entry.Name)))
        {
            if (!await TryDownloadAsync(name) || Checksums.Hash(Path.Join(root, name)) != hash)
            {
                throw new BuildException($"{address}/{name} is missing, or differs from its signed checksum.");
            }
        }

        File.Delete(list);
        File.Delete($"{list}.asc");
    }

    /// <exception cref="BuildException">The version must not be added to the downloaded ones.</exception>
    public void CheckNewVersion(string version)
    {
        var directory = Directory.CreateDirectory(Path.Join(root, DirectoryName));
        var versions = directory.GetDirectories().Select(release => release.Name).ToList();
        if (versions.Contains(version))
        {
            throw new BuildException($"{address} already has version {version}. A release is never replaced.");
        }

        if (IsPreRelease(version) && !versions.TrueForAll(IsPreRelease))
        {
            throw new BuildException(
                $"{address} has final releases, whose users would be upgraded to {version}. Use another address."
            );
        }
    }

    private static bool IsPreRelease(string version) => version.Contains('-', StringComparison.Ordinal);

    // No index refers to the archives, the collection or the image, which are most of a release's size.
    private static bool IsKept(string name) =>
        name.Split('/') is [DirectoryName, not "..", var file] && Path.GetExtension(file) is not (".tar" or ".gz");

    /// <returns>False if the server reports that the file does not exist.</returns>
    private async Task<bool> TryDownloadAsync(string name)
    {
        using var client = new HttpClient { Timeout = TimeSpan.FromMinutes(5) };
        try
        {
            var content = await client.GetByteArrayAsync(new Uri($"{address}/{name}"), cancellation);
            Directory.CreateDirectory(Path.Join(root, Path.GetDirectoryName(name)));
            await File.WriteAllBytesAsync(Path.Join(root, name), content, cancellation);
            return true;
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            return false;
        }
        catch (Exception e) when (e is HttpRequestException or { InnerException: TimeoutException })
        {
            throw new BuildException(
                $"Could not download {address}/{name}: {e.Message}\nIf nothing has been published there, pass --first."
            );
        }
    }
}
