using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace HaAgent.Dcs.ZooKeeper.Protocol;

/// <summary>Writes a record in ZooKeeper's wire format. zookeeper.jute in its source defines the records.</summary>
internal sealed class JuteWriter
{
    private readonly ArrayBufferWriter<byte> _bytes = new();

    public ReadOnlyMemory<byte> Written => _bytes.WrittenMemory;

    public JuteWriter Add(bool value) => Append([value ? (byte)1 : (byte)0]);

    public JuteWriter Add(int value)
    {
        BinaryPrimitives.WriteInt32BigEndian(_bytes.GetSpan(sizeof(int)), value);
        _bytes.Advance(sizeof(int));
        return this;
    }

    public JuteWriter Add(long value) => Add((int)(value >> 32)).Add(unchecked((int)value));

    public JuteWriter Add(string value) => Add(Encoding.UTF8.GetBytes(value));

    public JuteWriter Add(ReadOnlyMemory<byte> buffer) => Add(buffer.Length).Append(buffer.Span);

    public JuteWriter Add(JuteWriter record) => Append(record.Written.Span);

    private JuteWriter Append(ReadOnlySpan<byte> bytes)
    {
        _bytes.Write(bytes);
        return this;
    }
}
