using System.IO.Compression;
using System.Text;

namespace HaAgent.Build.Packaging;

/// <summary>A directory with the files of one package. Their modes do not depend on the umask.</summary>
/// <remarks>All paths in the package are relative to <see cref="Root"/>.</remarks>
internal sealed class PackageTree(string root)
{
    private const UnixFileMode DataMode = (UnixFileMode)0b110_100_100; // 644
    private const UnixFileMode ExecutableMode = (UnixFileMode)0b111_101_101; // 755

    public string Root => root;

    /// <summary>Returns the regular files.</summary>
    public IEnumerable<FileInfo> Files =>
        new DirectoryInfo(root)
            .EnumerateFiles(
                "*",
                new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint }
            )
            .OrderBy(file => file.FullName, StringComparer.Ordinal);

    public void AddDirectory(string path)
    {
        if (path.Length > 0)
        {
            AddDirectory(Path.GetDirectoryName(path)!);
        }

        Directory.CreateDirectory(Path.Join(root, path)).UnixFileMode = ExecutableMode;
    }

    public void AddText(string path, string text) => Add(path, Encoding.UTF8.GetBytes(text), DataMode);

    public void AddFile(string path, string source) => Add(path, File.ReadAllBytes(source), DataMode);

    public void AddExecutable(string path, string source) => Add(path, File.ReadAllBytes(source), ExecutableMode);

    /// <summary>Adds a file in gzip format.</summary>
    public void AddCompressed(string path, string text)
    {
        using var buffer = new MemoryStream();
        using (var gzip = new GZipStream(buffer, CompressionLevel.SmallestSize))
        {
            gzip.Write(Encoding.UTF8.GetBytes(text));
        }

        Add(path, buffer.ToArray(), DataMode);
    }

    public void AddLink(string path, string target)
    {
        AddDirectory(Path.GetDirectoryName(path)!);
        File.CreateSymbolicLink(Path.Join(root, path), target);
    }

    private void Add(string path, byte[] content, UnixFileMode mode)
    {
        AddDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(Path.Join(root, path), content);
        File.SetUnixFileMode(Path.Join(root, path), mode);
    }
}
