import Foundation

/// The destination of a report.
///
/// A regular file is replaced atomically, so that nobody reads half a report. A device, a pipe or a symbolic link is
/// written to in place.
struct OutputFile {
    let path: String
    /// The descriptors that this process already writes to.
    var streams = [STDOUT_FILENO, STDERR_FILENO]

    /// The reason why the file cannot be written, or `nil` if it can. The check does not modify the file.
    var obstacle: String? {
        let (files, folder) = (FileManager.default, URL(fileURLWithPath: path).deletingLastPathComponent().path)
        var isFolder: ObjCBool = false
        let exists = files.fileExists(atPath: path, isDirectory: &isFolder)
        if exists {
            if isFolder.boolValue { return "\(path) is a folder; a file is to be written." }
            if !files.isWritableFile(atPath: path) { return "\(path) cannot be written." }
        }
        guard isReplaced else { return exists ? nil : "\(path) cannot be written: the link leads nowhere." }
        guard files.fileExists(atPath: folder, isDirectory: &isFolder), isFolder.boolValue else {
            return "\(path) cannot be written: there is no folder \(folder)."
        }
        return files.isWritableFile(atPath: folder) ? nil : "\(path) cannot be written: \(folder) is read-only."
    }

    func write(_ text: String) throws {
        if let descriptor = ownDescriptor {
            // Flush first, so that the report follows what was already printed.
            fflush(nil)
            return try FileHandle(fileDescriptor: descriptor).write(contentsOf: Data(text.utf8))
        }
        if isReplaced { return try text.write(toFile: path, atomically: true, encoding: .utf8) }
        let descriptor = open(path, O_WRONLY | O_TRUNC)
        guard descriptor >= 0 else { throw NSError(domain: NSPOSIXErrorDomain, code: Int(errno)) }
        try FileHandle(fileDescriptor: descriptor, closeOnDealloc: true).write(contentsOf: Data(text.utf8))
    }

    /// The stream that already writes to this file, if any. `/dev/stdout` may lead to a file with earlier reports.
    private var ownDescriptor: CInt? {
        var file = stat()
        guard stat(path, &file) == 0 else { return nil }
        return streams.first { descriptor in
            var own = stat()
            return fstat(descriptor, &own) == 0 && own.st_dev == file.st_dev && own.st_ino == file.st_ino
        }
    }

    /// Whether the file is replaced instead of written in place. This does not follow links.
    private var isReplaced: Bool {
        let type = try? FileManager.default.attributesOfItem(atPath: path)[.type] as? FileAttributeType
        return type == nil || type == .typeRegular
    }
}
