//! A safe wrapper around `rav1d`, which is written in Rust but offers only the C interface of dav1d.

#![expect(unsafe_code, reason = "rav1d has no safe interface")]

use std::{io, mem::MaybeUninit, ptr::NonNull, slice};

use gamut_avif::{Av1Config, Av1StillDecoder, ChromaFormat, DecodedFrame};
use gamut_core::{Error, Result};
use rav1d::{
    Dav1dResult,
    include::dav1d::{
        data::Dav1dData,
        dav1d::{Dav1dContext, Dav1dSettings},
        headers::{DAV1D_PIXEL_LAYOUT_I400, DAV1D_PIXEL_LAYOUT_I420, DAV1D_PIXEL_LAYOUT_I422},
        picture::Dav1dPicture,
    },
    src::lib::{
        dav1d_close, dav1d_data_create, dav1d_data_unref, dav1d_default_settings,
        dav1d_get_picture, dav1d_open, dav1d_picture_unref, dav1d_send_data,
    },
};

/// Decodes each tile of an image with a new context, on the calling thread.
pub(super) struct Av1Decoder {
    pub(super) max_pixels: u64,
}

impl Av1StillDecoder for Av1Decoder {
    fn decode_still(&mut self, _config: &Av1Config, payload: &[u8]) -> Result<DecodedFrame> {
        // The context's buffers are freed before the picture is copied.
        let picture = Context::open(self.max_pixels)?.decode(payload)?;
        picture.to_frame()
    }
}

struct Context(Option<Dav1dContext>);

impl Context {
    fn open(max_pixels: u64) -> Result<Self> {
        let mut settings = MaybeUninit::<Dav1dSettings>::uninit();
        // SAFETY: The pointer is valid for writes, and the function initializes every field.
        let mut settings = unsafe {
            dav1d_default_settings(NonNull::from(&mut settings).cast());
            settings.assume_init()
        };
        // The worker cannot start threads.
        settings.n_threads = 1;
        settings.max_frame_delay = 1;
        // A progressive image has several layers, and the last one is the complete picture.
        settings.all_layers = 0;
        settings.frame_size_limit = u32::try_from(max_pixels).unwrap_or(u32::MAX);
        let mut context = Self(None);
        // SAFETY: Both pointers are valid during the call.
        check(unsafe { dav1d_open(Some((&mut context.0).into()), Some((&mut settings).into())) })?;
        Ok(context)
    }

    fn decode(&mut self, payload: &[u8]) -> Result<Picture> {
        let mut data = Data::copy_of(payload)?;
        // SAFETY: The context is open, and `dav1d_data_create` has initialized the data.
        check(unsafe { dav1d_send_data(self.0, Some((&mut data.0).into())) })?;
        let mut picture = Picture(Dav1dPicture::default());
        // SAFETY: The context is open, and the picture is valid for writes.
        check(unsafe { dav1d_get_picture(self.0, Some((&mut picture.0).into())) })?;
        Ok(picture)
    }
}

impl Drop for Context {
    fn drop(&mut self) {
        // SAFETY: The context is `None` or came from `dav1d_open`, and is not used again.
        unsafe { dav1d_close(Some((&mut self.0).into())) };
    }
}

/// Input in a buffer that the decoder can keep.
struct Data(Dav1dData);

impl Data {
    fn copy_of(bytes: &[u8]) -> Result<Self> {
        let mut data = Self(Dav1dData::default());
        // SAFETY: The pointer is valid for writes.
        let buffer = unsafe { dav1d_data_create(Some((&mut data.0).into()), bytes.len()) };
        let buffer = NonNull::new(buffer).ok_or(Error::Unsupported("cannot allocate its input"))?;
        // SAFETY: The buffer is new, and has the length of `bytes`.
        unsafe { buffer.copy_from_nonoverlapping(NonNull::from(bytes).cast(), bytes.len()) };
        Ok(data)
    }
}

impl Drop for Data {
    fn drop(&mut self) {
        // SAFETY: The value is empty or came from `dav1d_data_create`. The decoder empties it when it takes the buffer.
        unsafe { dav1d_data_unref(Some((&mut self.0).into())) };
    }
}

/// A reference to decoded planes, which outlive their context.
struct Picture(Dav1dPicture);

impl Picture {
    fn to_frame(&self) -> Result<DecodedFrame> {
        let format = &self.0.p;
        let chroma = match format.layout {
            DAV1D_PIXEL_LAYOUT_I400 => ChromaFormat::Monochrome,
            DAV1D_PIXEL_LAYOUT_I420 => ChromaFormat::Yuv420,
            DAV1D_PIXEL_LAYOUT_I422 => ChromaFormat::Yuv422,
            _ => ChromaFormat::Yuv444,
        };
        let width = format.w.unsigned_abs();
        let height = format.h.unsigned_abs();
        let depth = u8::try_from(format.bpc).unwrap_or(0);
        let chroma_size = chroma.chroma_dimensions(width, height);
        let luma = self.copy_plane(0, (width, height));
        let cb = self.copy_plane(1, chroma_size);
        let cr = self.copy_plane(2, chroma_size);
        DecodedFrame::new(width, height, depth, chroma, luma, cb, cr)
    }

    /// Copies a plane whose size in samples is `width` by `height`.
    fn copy_plane(&self, index: usize, (width, height): (u32, u32)) -> Vec<u16> {
        let Some(first_row) = self.0.data[index] else { return Vec::new() };
        // The chroma planes share a stride.
        let stride = self.0.stride[index.min(1)].unsigned_abs();
        let is_wide = self.0.p.bpc > 8;
        let row_bytes = width as usize * if is_wide { 2 } else { 1 };
        let mut samples = Vec::with_capacity(width as usize * height as usize);
        for y in 0..height as usize {
            // SAFETY: The picture keeps the plane alive. It has `height` rows of `row_bytes`, which start `stride` bytes apart.
            let row = unsafe {
                slice::from_raw_parts(first_row.cast::<u8>().add(y * stride).as_ptr(), row_bytes)
            };
            if is_wide {
                samples.extend(row.as_chunks().0.iter().copied().map(u16::from_ne_bytes));
            } else {
                samples.extend(row.iter().copied().map(u16::from));
            }
        }
        samples
    }
}

impl Drop for Picture {
    fn drop(&mut self) {
        // SAFETY: The picture is empty or came from `dav1d_get_picture`, and is not used again.
        unsafe { dav1d_picture_unref(Some((&mut self.0).into())) };
    }
}

/// Converts a status, which is zero or a negated `errno` value.
fn check(status: Dav1dResult) -> Result<()> {
    match status.0 {
        0 => Ok(()),
        negated => Err(io::Error::from_raw_os_error(-negated).into()),
    }
}
